/* operator.h - what a script (cluster_options.script) does with the machines of the simulator, and what it expects.
 *
 * Machines are numbered from 1. A list is written as "1 2 3@5": members 1 and 2 on the machines of their own number,
 * and member 3 on machine 5. A set of machines is written as "1 2 5". An expectation that fails ends the run
 * (violated), and nothing after it has an effect. */
#ifndef PACT_SIM_OPERATOR_H
#define PACT_SIM_OPERATOR_H

#include "replica/runtime/leader/members_rule.h"
#include "replica/state/base/membership.h"
#include "tests/sim/server.h"

enum { SETTLE_MS = 12000 }; /* longer than all waits of a replica together */

/* The options of a command line. */
enum { PLAIN = 0, ADOPT = 1, RECOVER = 2, RECOVER_IN_FILE = 4, RESTORE = 8, EARLIER_RELEASE = 16 };

/* Restarts each machine as the member that the list assigns to it. A replica that exits is not restarted. */
void operator_start(struct cluster *cluster, const char *machines, const char *list, unsigned options);
/* Restarts one machine with this command line. */
void operator_start_with(struct cluster *cluster, unsigned machine, const struct server_command *command);
void operator_stop(struct cluster *cluster, const char *machines);
/* These stop the machines first. */
void operator_wipe(struct cluster *cluster, const char *machines);
void operator_copy(struct cluster *cluster, unsigned from, unsigned to); /* the disk */
/* Cuts the machines off from all others, or joins them again. */
void operator_cut(struct cluster *cluster, const char *machines, bool cut);

/* Has the leader add, replace or remove the one member of the list, and lets the change settle. */
void operator_change(struct cluster *cluster, enum member_change change, const char *list);
/* Asks for a change at once, and gets the list that the leader has soon after. Returns false if nobody leads, or if the
 * change is refused or not committed. */
bool operator_try_change(struct cluster *cluster, enum member_change change, const char *list,
                         struct membership *logged);
void operator_add_observer(struct cluster *cluster, const char *list);
/* Cuts the member off at the moment at which the leader gets the request to add it. */
void operator_add_as_it_is_cut(struct cluster *cluster, const char *list);
/* Has the leader propose the request, and then lets so much time pass. Returns the zxid. */
uint64_t operator_propose(struct cluster *cluster, const struct request *request, uint64_t pause_ms);
/* Has the leader create the znode. Returns its zxid. */
uint64_t operator_write(struct cluster *cluster, const char *name);
/* Has each replica that takes itself for a leader propose a write. */
void operator_write_at_each_leader(struct cluster *cluster);
/* Writes the leader's state to the file that RESTORE names. operator_remove_backup deletes that file. */
void operator_back_up(struct cluster *cluster);
void operator_remove_backup(void);

/* Starts a mount that is given only this machine and that no program uses. Returns the mount's session. */
uint64_t operator_mount(struct cluster *cluster, unsigned machine);

/* Expects that a mount is soon connected with this session. */
void expect_session(struct cluster *cluster, uint64_t session);
/* Expects that these machines, and no others, soon serve as the voters of one ensemble, that they stay so without an
 * election, and that each has the znode `name` unless that is NULL. */
void expect_ensemble(struct cluster *cluster, const char *machines, const char *name);
/* Expects that the leader has logged this list. */
void expect_list(struct cluster *cluster, const char *list);
/* Expects that these machines run and do not serve for SETTLE_MS. */
void expect_waiting(struct cluster *cluster, const char *machines);
/* Expects that the replica soon ends with this error, or has not started because of it. */
void expect_ended(struct cluster *cluster, unsigned machine, int code);
void expect_that(struct cluster *cluster, bool holds, const char *what);

/* Returns whether the rule has chosen this step in any run of this process. */
bool operator_saw_step(enum rule_step step);

#endif
