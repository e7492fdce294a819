#include "fs/mount/base/turns.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "fs/client/ranked_lock.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"

struct crowded {
    uint64_t id, until_ms;
    uint64_t writer;    /* The unanswered request that holds the directory's lock, or 0. */
    uint64_t first_job; /* As turns_moving_until_ms has last seen it. */
    uint64_t active_ms; /* When a writer, or another first job, was last seen. */
};

struct turns {
    struct mutex lock;
    /* These two spare the lock while no directory is crowded. */
    _Atomic uint64_t until_ms;
    _Atomic unsigned writers;
    struct crowded directories[LIMIT_CROWDED];
    pid_t admitted[LIMIT_CROWDED_WRITERS]; /* These threads may hold a directory's lock by now. */
    unsigned admissions;
};

struct turns *turns_new(void)
{
    struct turns *turns = mem_new(sizeof *turns);
    mutex_init(&turns->lock, RANK_TURNS);
    return turns;
}

void turns_free(struct turns *turns)
{
    mutex_destroy(&turns->lock);
    free(turns);
}

static struct crowded *find_crowded(struct turns *turns, uint64_t directory)
{
    for (size_t i = 0; i < LIMIT_CROWDED; i++)
        if (turns->directories[i].id == directory)
            return &turns->directories[i];
    return NULL;
}

static pid_t *find_admitted(struct turns *turns, pid_t tid)
{
    for (size_t i = 0; i < LIMIT_CROWDED_WRITERS; i++)
        if (turns->admitted[i] == tid)
            return &turns->admitted[i];
    return NULL;
}

/* Returns NULL if all entries are in use. */
static struct crowded *enter_crowded(struct turns *turns, uint64_t directory, uint64_t now_ms)
{
    struct crowded *crowded = find_crowded(turns, directory);
    for (struct crowded *old = turns->directories; !crowded && old < turns->directories + LIMIT_CROWDED; old++) {
        if (old->until_ms <= now_ms && old->active_ms + TURNS_CROWDED_MS <= now_ms && !old->writer) {
            *old = (struct crowded){.id = directory};
            crowded = old;
        }
    }
    return crowded;
}

void turns_set_crowded(struct turns *turns, uint64_t directory, uint64_t now_ms)
{
    mutex_lock(&turns->lock);
    struct crowded *crowded = enter_crowded(turns, directory, now_ms);
    if (crowded)
        turns->until_ms = crowded->until_ms = now_ms + TURNS_CROWDED_MS;
    mutex_unlock(&turns->lock);
}

bool turns_is_crowded(struct turns *turns, uint64_t directory, uint64_t now_ms)
{
    const bool is_any = now_ms < turns->until_ms;
    if (!is_any || !directory)
        return is_any;
    mutex_lock(&turns->lock);
    const struct crowded *crowded = find_crowded(turns, directory);
    const bool is_crowded = crowded && now_ms < crowded->until_ms;
    mutex_unlock(&turns->lock);
    return is_crowded;
}

/* A call that fails changes no name, so the oldest entries are overwritten. */
bool turns_admit(struct turns *turns, pid_t tid)
{
    mutex_lock(&turns->lock);
    const bool is_first = tid && !find_admitted(turns, tid);
    if (is_first)
        turns->admitted[turns->admissions++ % LIMIT_CROWDED_WRITERS] = tid;
    mutex_unlock(&turns->lock);
    return is_first;
}

void turns_note_writer(struct turns *turns, pid_t tid, uint64_t directory, uint64_t unique)
{
    mutex_lock(&turns->lock);
    pid_t *admitted = find_admitted(turns, tid);
    if (admitted)
        *admitted = 0;
    struct crowded *crowded = find_crowded(turns, directory);
    if (crowded) {
        turns->writers += !crowded->writer;
        crowded->writer = unique;
    }
    mutex_unlock(&turns->lock);
}

/* A reply prolongs the waits, but begins none. Otherwise a lone writer would wait again and again for a stuck event. */
void turns_note_reply(struct turns *turns, uint64_t unique, uint64_t now_ms)
{
    if (!turns->writers)
        return;
    mutex_lock(&turns->lock);
    for (struct crowded *crowded = turns->directories; crowded < turns->directories + LIMIT_CROWDED; crowded++) {
        if (crowded->writer != unique)
            continue;
        crowded->writer = 0;
        turns->writers--;
        if (now_ms < crowded->active_ms + TURNS_IDLE_MS)
            crowded->active_ms = now_ms;
    }
    mutex_unlock(&turns->lock);
}

uint64_t turns_moving_until_ms(struct turns *turns, uint64_t directory, uint64_t first_job, uint64_t now_ms)
{
    mutex_lock(&turns->lock);
    struct crowded *crowded = enter_crowded(turns, directory, now_ms);
    if (crowded && (crowded->writer || crowded->first_job != first_job)) {
        crowded->first_job = first_job;
        crowded->active_ms = now_ms;
    }
    const uint64_t until_ms = crowded ? crowded->active_ms + TURNS_IDLE_MS : 0;
    mutex_unlock(&turns->lock);
    return until_ms;
}
