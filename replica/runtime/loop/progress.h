/* progress.h - the one measure of how well this replica gets on.
 *
 * The *delay* is the age of the oldest thing that this replica owes, averaged over the last seconds. A replica owes a
 * sync that has begun, an entry that the leader has committed, and a turn of its loop. A replica is *outdone* if its
 * delay is much longer than that of a majority (zab_is_outdone). The delay lengthens no timeout and no lease. */
#ifndef PACT_PROGRESS_H
#define PACT_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/lag.h"

struct replica;

/* Only a follower is ever in the second or the third state, because a leader that stays outdone resigns. */
enum progress_state {
    PROGRESS_GOOD,
    PROGRESS_OUTDONE, /* The replica advises its mounts to leave. */
    PROGRESS_STALE,   /* It is LIMIT_LAG_MS behind too. It also sends ZooKeeper's clients away, and is not ready. */
    PROGRESS_STALLED, /* An entry has waited for DEFAULT_OP_TIMEOUT_MS. The replica is not ready. */
};

struct replica_progress { /* Zero-initialise. */
    enum progress_state state;
    double delay_ms;      /* as of turn_ms */
    double loop_delay_ms; /* the same for the turns alone */
    uint64_t turn_ms;     /* when the last turn began; 0: none has */
    /* The rest is in the time of the ticks, so that a pause of this process counts only as a late turn. */
    uint64_t ticks_ms;
    struct lag committed, proposed; /* of the applied entries */
};

/* Returns the average after `age_ms` has held for `passed_ms`. */
double progress_average(double average_ms, uint64_t age_ms, uint64_t passed_ms);
/* Returns the delay at this moment, also in the middle of a long turn. */
uint32_t progress_delay_ms(const struct replica *replica);

/* Runs first in each turn, and tells Zab. */
void progress_turn(struct replica *replica);
/* Runs every TICK_MS, and sets the state. A slow link to the leader counts like a long delay. */
void progress_tick(struct replica *replica, bool has_slow_link);

/* Returns whether mounts would be served better by another replica. */
bool progress_lags(const struct replica_progress *progress);
/* Returns why the replica is not ready, as a static text, or NULL. */
const char *progress_trouble(const struct replica_progress *progress);

#endif
