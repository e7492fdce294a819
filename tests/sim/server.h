/* server.h - a replica of the simulated ensemble, as the rest of the cluster sees it. */
#ifndef PACT_SIM_SERVER_H
#define PACT_SIM_SERVER_H

#include "replica/zab/zab.h"
#include "tests/sim/item.h"

/* Machine N has the peer port N and the client port CLIENT_PORTS + N. No socket is ever opened for them. */
#define SERVER_HOST "127.0.0.1"
enum { CLIENT_PORTS = 100 };

enum power { PROCESS_KILLED, POWER_LOST };

/* A replica's command line. At first it has the id of its machine, and every machine is a member. */
struct server_command {
    uint32_t id;
    uint8_t machines[SERVERS_MAX + 1]; /* --ensemble: for each id, its machine from 1; 0: it is no member */
    bool adopt, recover, recover_stays;
    const char *restore;       /* borrowed */
    const char *saved_members; /* borrowed: a real file, as in replica_options; or NULL */
    bool only_knocks;          /* As an earlier release, it sends no introductions. */
};

struct server *server_new(struct cluster *cluster, unsigned index); /* not running */
/* Ends the replica at the end of a run, and counts no crash. */
void server_end(struct server *server);
void server_free(struct server *server);
uint64_t server_life(const struct server *server); /* 0: it is down; else which of its lives this is */
uint64_t server_stalled_until(const struct server *server);
bool server_waits_for_disk(const struct server *server); /* for longer than a healthy disk takes */

/* --- what may happen to it --- */

void server_set_command(struct server *server, const struct server_command *command); /* for its next starts */
void server_start(struct server *server);
/* A script says that the replica was to end, or to refuse its start, with this error. server_check_failures reports any
 * other such failure at the end of the run. */
void server_expect_failure(struct server *server, int code);
void server_check_failures(struct server *server);
void server_hold(struct server *server, bool held); /* does not come back by itself */
void server_crash(struct server *server, enum power power);
void server_stall(struct server *server, uint64_t for_us); /* SIGSTOP, a slow disk call */
void server_go_on(struct server *server);                  /* it stalls no more */
void server_jump_clock(struct server *server, int64_t by_ns);
void server_slow_disk(struct server *server, uint64_t sync_us);
void server_fail_disk(struct server *server, uint64_t calls, uint64_t count, int error); /* errors of later calls */
void server_fill_disk(struct server *server); /* another program takes all free space */
void server_heal_disk(struct server *server);
/* From now on a small disk is large enough for the tree, but not for its history. */
void server_enlarge_disk(struct server *server);
void server_unlimit_disk_unless_full(struct server *server);
void server_cut_power_at_call(struct server *server, uint64_t calls); /* in the middle of what it then does */
void server_crash_at_effect(struct server *server, unsigned effects); /* instead of that next send or sync */
void server_flip_bit(struct server *server);                          /* found at its next start */
void server_wipe(struct server *server);                              /* down: its disk is replaced by an empty one */

/* --- what it is --- */

struct server_view {
    bool alive, leading, following;
    bool voter;   /* of one that is down: as its disk says */
    bool damaged; /* its disk has lost, or may have lost, what it acknowledged */
    uint32_t id;
    uint64_t applied; /* zxid, of what is committed */
    uint64_t loaded;  /* the zxid of the state that it last read from its disk or got from the leader */
};
void server_view(const struct server *server, struct server_view *view);
const struct items *server_log(const struct server *server); /* running or not */
/* Whether its disk durably has this entry (running or not), with that hash. */
bool server_holds(const struct server *server, uint64_t zxid, uint64_t hash);

#endif
