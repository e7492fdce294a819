/* This file keeps ghosts out of the way of a lookup that moves a directory in the kernel's cache.
 *
 * The kernel has one place for a directory. If a lookup finds the directory elsewhere, the kernel only tries the locks
 * that it needs for the move, and fails the call with ESTALE after the second attempt. A ghost that changes a name may
 * hold those locks. */
#include "fs/mount/events/ghost.h"
#include "fs/mount/events/ghost_thread.h"
#include "proto/os/clock.h"

enum {
    WAIT_MS = 20,   /* A lookup waits no longer for a ghost. */
    AFTER_MS = 10,  /* The caller of the lookup is assumed to run within this time. */
    SERIES_MS = 200 /* After yielding for this long without a break, ghosts go on for as long. */
};

uint64_t ghosts_yield_until_ms(const struct ghosts *ghosts, const struct ghost_change *change)
{
    const struct ghost_yield *yield = &ghosts->yield;
    if (!ghost_structural(change->kind))
        return 0;
    return yield->lookups ? clock_ms() + AFTER_MS : yield->until_ms > clock_ms() ? yield->until_ms : 0;
}

static bool is_any_in_the_way(const struct ghosts *ghosts)
{
    for (unsigned i = 0; i < ghosts->count; i++) {
        const struct ghost_job *job = ghosts->threads[i].job;
        if (job && ghost_structural(job->change.kind))
            return true;
    }
    return false;
}

static bool may_yield(struct ghost_yield *yield, uint64_t now_ms)
{
    const bool is_series = yield->lookups || now_ms < yield->until_ms;
    if (is_series && now_ms >= yield->from_ms + SERIES_MS && now_ms >= yield->barred_ms)
        yield->barred_ms = now_ms + SERIES_MS;
    if (!is_series)
        yield->from_ms = now_ms;
    return now_ms >= yield->barred_ms;
}

/* A ghost that needs the lookup's own directory cannot finish, so the first attempt fails. The second attempt begins
 * with the first name of the path, and waits there: otherwise that attempt could take the directory before the ghost
 * wakes. */
void ghosts_yield(struct ghosts *ghosts, pid_t tid, uint64_t parent, const char *name)
{
    if (!ghosts)
        return;
    struct ghost_yield *yield = &ghosts->yield;
    mutex_lock(&ghosts->lock);
    const bool repeats = yield->failing && yield->failing == tid;
    if (repeats)
        yield->failing = 0;
    if ((repeats || ghost_queue_moves_here(ghosts->queue, parent, name)) && may_yield(yield, clock_ms())) {
        const struct timespec until = clock_at_ms(clock_ms() + WAIT_MS);
        yield->lookups++;
        while (is_any_in_the_way(ghosts) && !mutex_wait(&ghosts->lock, &yield->finished, &until))
            ;
        yield->lookups--;
        if (!repeats && is_any_in_the_way(ghosts))
            yield->failing = tid;
        yield->until_ms = clock_ms() + AFTER_MS;
    }
    mutex_unlock(&ghosts->lock);
}
