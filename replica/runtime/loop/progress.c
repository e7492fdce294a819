#include "replica/runtime/loop/progress.h"

#include "proto/base/number.h"
#include "replica/runtime/loop/pipeline.h"

enum { AVERAGE_MS = 5000 };

double progress_average(double average_ms, uint64_t age_ms, uint64_t passed_ms)
{
    return average_ms + ((double)age_ms - average_ms) * (double)passed_ms / (double)(passed_ms + AVERAGE_MS);
}

/* A turn is owed one tick after the last. Its age has grown from 0 since then, so half of the age is the average. The
 * limit lets a replica recover soon from a pause of any length. */
static double average_at(const struct replica_progress *progress, double average_ms, uint64_t owed_ms, uint64_t now_ms)
{
    const uint64_t passed_ms = progress->turn_ms != 0 ? now_ms - progress->turn_ms : 0;
    const uint64_t turn_age_ms = passed_ms > TICK_MS ? (passed_ms - TICK_MS) / 2 : 0;
    return progress_average(average_ms, number_min(number_max(turn_age_ms, owed_ms), LIMIT_DISK_WAIT_MS), passed_ms);
}

static double delay_at(const struct replica *replica, uint64_t now_ms)
{
    const struct replica_progress *progress = &replica->progress;
    const uint64_t entry_age_ms = progress->ticks_ms - progress->committed.goal_ms;
    return average_at(progress, progress->delay_ms, number_max(entry_age_ms, log_sync_age_ms(&replica->log_sync)),
                      now_ms);
}

/* Sooner or later the loop itself must wait for a slow disk, such as for a snapshot, so a stall may not last. Each slow
 * sync of a leader delays all writes, so a leader also counts slow syncs that alternate with quick ones. */
static bool tolerates_stall(const struct replica *replica)
{
    const struct log_sync *sync = &replica->log_sync;
    const uint64_t past_ms = replica->serving && !replica_leads(replica) ? sync->stall_ms : sync->overload_ms;
    return replica->progress.loop_delay_ms < SLOWER_MS && past_ms + log_sync_age_ms(sync) < LIMIT_DISK_WAIT_MS;
}

uint32_t progress_delay_ms(const struct replica *replica)
{
    return (uint32_t)delay_at(replica, clock_ms());
}

void progress_turn(struct replica *replica)
{
    struct replica_progress *progress = &replica->progress;
    const uint64_t now_ms = clock_ms();
    progress->delay_ms = delay_at(replica, now_ms);
    progress->loop_delay_ms = average_at(progress, progress->loop_delay_ms, 0, now_ms);
    progress->turn_ms = now_ms;
    zab_set_progress(replica->ensemble.zab, &(struct zab_progress){.delay_ms = (uint32_t)progress->delay_ms,
                                                                   .sync_ms = log_sync_ms(&replica->log_sync),
                                                                   .syncing_ms = log_sync_age_ms(&replica->log_sync),
                                                                   .tolerates_stall = tolerates_stall(replica)});
}

void progress_tick(struct replica *replica, bool has_slow_link)
{
    struct replica_progress *progress = &replica->progress;
    const struct zab *zab = replica->ensemble.zab;
    const uint64_t now_ms = progress->ticks_ms += TICK_MS, applied = pipeline_applied(replica);
    const bool follows = replica->serving && !replica_leads(replica);
    lag_note(&progress->committed, now_ms, follows ? zab_shown(zab) : 0, applied);
    lag_note(&progress->proposed, now_ms, replica->serving ? zab_last(zab) : 0, applied);
    const bool is_outdone = follows && (has_slow_link || zab_is_outdone(zab));
    if (is_outdone && lag_ms(&progress->committed, now_ms) >= LIMIT_LAG_MS)
        progress->state = PROGRESS_STALE;
    else if (now_ms - progress->proposed.goal_ms >= DEFAULT_OP_TIMEOUT_MS)
        progress->state = PROGRESS_STALLED;
    else
        progress->state = is_outdone ? PROGRESS_OUTDONE : PROGRESS_GOOD;
}

bool progress_lags(const struct replica_progress *progress)
{
    return progress->state == PROGRESS_OUTDONE || progress->state == PROGRESS_STALE;
}

const char *progress_trouble(const struct replica_progress *progress)
{
    if (progress->state == PROGRESS_STALE)
        return "a majority is far ahead";
    return progress->state == PROGRESS_STALLED ? "no write ends" : NULL;
}
