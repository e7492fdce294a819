#include "fs/mount/base/crowds.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "fs/client/ranked_lock.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"

struct crowded {
    uint64_t id, until_ms;
    uint64_t writer;    /* The unanswered request that holds the directory's lock, or 0. */
    uint64_t first_job; /* As crowds_moving_until_ms has last seen it. */
    uint64_t active_ms; /* When a writer, or another first job, was last seen. */
};

struct crowds {
    struct mutex lock;
    /* These two spare the lock while no directory is crowded. */
    _Atomic uint64_t until_ms;
    _Atomic unsigned writers;
    struct crowded directories[LIMIT_CROWDED];
    pid_t admitted[LIMIT_CROWDED_WRITERS]; /* These threads may hold a directory's lock by now. */
    unsigned admissions;
};

struct crowds *crowds_new(void)
{
    struct crowds *crowds = mem_new(sizeof *crowds);
    mutex_init(&crowds->lock, RANK_CROWDS);
    return crowds;
}

void crowds_free(struct crowds *crowds)
{
    mutex_destroy(&crowds->lock);
    free(crowds);
}

static struct crowded *find_crowded(struct crowds *crowds, uint64_t directory)
{
    for (size_t i = 0; i < LIMIT_CROWDED; i++)
        if (crowds->directories[i].id == directory)
            return &crowds->directories[i];
    return NULL;
}

static pid_t *find_admitted(struct crowds *crowds, pid_t tid)
{
    for (size_t i = 0; i < LIMIT_CROWDED_WRITERS; i++)
        if (crowds->admitted[i] == tid)
            return &crowds->admitted[i];
    return NULL;
}

/* Returns NULL if all entries are in use. */
static struct crowded *enter_crowded(struct crowds *crowds, uint64_t directory, uint64_t now_ms)
{
    struct crowded *crowded = find_crowded(crowds, directory);
    for (struct crowded *old = crowds->directories; !crowded && old < crowds->directories + LIMIT_CROWDED; old++) {
        if (old->until_ms <= now_ms && old->active_ms + CROWDS_CROWDED_MS <= now_ms && !old->writer) {
            *old = (struct crowded){.id = directory};
            crowded = old;
        }
    }
    return crowded;
}

void crowds_set_crowded(struct crowds *crowds, uint64_t directory, uint64_t now_ms)
{
    mutex_lock(&crowds->lock);
    struct crowded *crowded = enter_crowded(crowds, directory, now_ms);
    if (crowded)
        crowds->until_ms = crowded->until_ms = now_ms + CROWDS_CROWDED_MS;
    mutex_unlock(&crowds->lock);
}

bool crowds_is_crowded(struct crowds *crowds, uint64_t directory, uint64_t now_ms)
{
    const bool is_any = now_ms < crowds->until_ms;
    if (!is_any || !directory)
        return is_any;
    mutex_lock(&crowds->lock);
    const struct crowded *crowded = find_crowded(crowds, directory);
    const bool is_crowded = crowded && now_ms < crowded->until_ms;
    mutex_unlock(&crowds->lock);
    return is_crowded;
}

/* A call that fails changes no name, so the oldest entries are overwritten. */
bool crowds_admit(struct crowds *crowds, pid_t tid)
{
    mutex_lock(&crowds->lock);
    const bool is_first = tid && !find_admitted(crowds, tid);
    if (is_first)
        crowds->admitted[crowds->admissions++ % LIMIT_CROWDED_WRITERS] = tid;
    mutex_unlock(&crowds->lock);
    return is_first;
}

void crowds_note_writer(struct crowds *crowds, pid_t tid, uint64_t directory, uint64_t unique)
{
    mutex_lock(&crowds->lock);
    pid_t *admitted = find_admitted(crowds, tid);
    if (admitted)
        *admitted = 0;
    struct crowded *crowded = find_crowded(crowds, directory);
    if (crowded) {
        crowds->writers += !crowded->writer;
        crowded->writer = unique;
    }
    mutex_unlock(&crowds->lock);
}

/* A reply prolongs the waits, but begins none. Otherwise a lone writer would wait again and again for a stuck event. */
void crowds_note_reply(struct crowds *crowds, uint64_t unique, uint64_t now_ms)
{
    if (!crowds->writers)
        return;
    mutex_lock(&crowds->lock);
    for (struct crowded *crowded = crowds->directories; crowded < crowds->directories + LIMIT_CROWDED; crowded++) {
        if (crowded->writer != unique)
            continue;
        crowded->writer = 0;
        crowds->writers--;
        if (now_ms < crowded->active_ms + CROWDS_IDLE_MS)
            crowded->active_ms = now_ms;
    }
    mutex_unlock(&crowds->lock);
}

uint64_t crowds_moving_until_ms(struct crowds *crowds, uint64_t directory, uint64_t first_job, uint64_t now_ms)
{
    mutex_lock(&crowds->lock);
    struct crowded *crowded = enter_crowded(crowds, directory, now_ms);
    if (crowded && (crowded->writer || crowded->first_job != first_job)) {
        crowded->first_job = first_job;
        crowded->active_ms = now_ms;
    }
    const uint64_t until_ms = crowded ? crowded->active_ms + CROWDS_IDLE_MS : 0;
    mutex_unlock(&crowds->lock);
    return until_ms;
}
