/* contract.h - the invariants of one replica's runtime, which are checked at each step of Zab and at each answer.
 *
 * The checks of check.h see harm, which often needs two or three faults after the mistake. These checks see the mistake
 * itself. Each has one argument of replica/DESIGN.md as its source, and keeps its own record of what has happened.
 *
 * contract_disk.c:
 *   Mirror    Zab's epochs, history, role, links and transfers are those of the disk and of the runtime. No client
 *             stays while the tree is replaced.
 *   Backed    The disk holds what a message or an event claims. A snapshot has only committed and durable entries.
 *   Survives  The epochs and the entries that Zab took for durable are there after each crash.
 * contract_members.c:
 *   Voters    Zab counts by the newest list of the log. Without proof of its commit, Zab counts by the former list too.
 *   Change    A leader logs a list only after it has applied the last change, and names only a synchronised replica.
 *   Named     A replica gets its vote only by a committed entry that names its data directory.
 * contract_questions.c:
 *   Answer    Each answer to a sync, an attach or a heartbeat rests on a quorum that was asked after the question.
 *   Covers    The answer to a sync or an attach covers all that any replica had applied before the question.
 * contract_leases.c:
 *   Lease     No leader renews a session whose end it has logged, or could end a session before its lease.
 *   Trust     A mount counts on its session for at most 7/8 of the timeout after a leader was last asked to renew it.
 *             Only a heartbeat asks for that, and the first proposal of the session.
 *
 * The checks use no chance, so they do not change a run. */
#ifndef PACT_SIM_CONTRACT_H
#define PACT_SIM_CONTRACT_H

#include "replica/runtime/loop/runtime.h"
#include "tests/sim/item.h"

struct mount;
struct server;

/* A planted bug must show that a check of check.h finds its harm, so these checks must not end the run before. */
#ifdef PACT_PLANT
enum { CONTRACT_IS_ENFORCED = false };
#else
enum { CONTRACT_IS_ENFORCED = true };
#endif

/* What a replica has relied on. It outlasts the process, but not the disk. */
struct promises {
    uint64_t durable;
    struct zab_epochs epochs;
};

/* What a replica has heard from one peer. An answer to a ping stays true when its link ends. */
struct heard {
    uint64_t tag;                /* of the data directory in its greeting */
    uint32_t synchronised_epoch; /* of its last ACK_NEW_LEADER on the present link */
    uint32_t pong_epoch;
    uint64_t pong; /* the newest ping that it has answered, as `pings` counts */
};

/* The record of one process. */
struct contract {
    struct heard heard[SERVERS_MAX + 1]; /* by id */

    uint64_t settled_zxid; /* A log or a peer has shown that the lists up to this entry are committed. */
    uint64_t voters_hash;  /* of all that the last check of Voters has looked at */
    bool is_named;
    uint64_t table_zxid; /* of the state with which the table of sessions was last compared */

    uint64_t pings;             /* so many rounds of pings have begun */
    uint64_t confirmed_ping;    /* the newest of them that a quorum has answered */
    uint64_t last_tags[2];      /* of the last PEER_BARRIER, and of the last PEER_HEARTBEATS for mounts */
    struct question *questions; /* a utlist of those without an answer, the oldest first */
};

/* --- contract.c: the calls of the simulator --- */

void contract_begin(struct server *server); /* after replica_open */
void contract_end(struct server *server);   /* The process has ended. */
void contract_turn(struct server *server);  /* after the replica has run */
/* Runs one step of Zab between the checks. */
void contract_step(struct server *server, const struct zab_event *event, struct zab_update *update,
                   __typeof__(zab_step) *step);
void contract_appended(struct server *server, const struct item *item); /* The item is the last of server->log. */
void contract_applied(struct server *server, const struct entry *entry);
void leases_check_trust(struct mount *mount); /* after the client has run, in the mount's process */

/* --- for the parts --- */

/* Ends the run unless the condition holds. The text follows "replica N". */
void require(const struct server *server, bool condition, const char *invariant, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
uint64_t tag_of(const uint8_t *identity); /* as in struct zab_voter */

void disk_check_start(struct server *server);
/* `event` is about to be delivered, or is NULL. Returns false while Zab has yet to learn of a change of the log. */
bool disk_check_mirror(struct server *server, const struct zab_event *event);
void disk_check_event(struct server *server, const struct zab_event *event);
void disk_check_message(struct server *server, const struct zab_message *message); /* as it is sent */
void disk_check_snapshots(struct server *server);
void disk_note_action(struct server *server, const struct zab_action *action);

void voters_check(struct server *server);
void voters_note_list(struct server *server, const struct item *list);
void voters_note_event(struct server *server, const struct zab_event *event);
void voters_check_proposal(struct server *server, const struct item *item);
void voters_note_name(struct server *server);

void questions_begin(struct server *server);
void questions_free(struct server *server);
void questions_note_pongs(struct server *server, const struct zab_event *event); /* `event` may be NULL. */
void questions_check_message(struct server *server, uint32_t peer, const struct peer_message *message);

/* The leader confirms the session to somebody who asked at this time. */
void leases_grant(struct server *server, uint64_t session, uint64_t asked_us);
void leases_check_table(struct server *server);
void leases_check_deadlines(struct server *server);
void leases_check_proposal(struct server *server, const struct item *item);

#endif
