#include "fs/mount/events/ghost_exec.h"

#include <pthread.h>
#include <stdlib.h>
#include <uthash.h>
#include <utlist.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/request_id.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum {
    OPEN_FOR_EXEC = 0x20, /* the kernel's __FMODE_EXEC, in the flags of OPEN and RELEASE */
    STARTED_MS = 2000,    /* This long after its OPEN, execve has either locked out writers or failed. */
    PARKED_MS = 2000,     /* How long an OPEN waits for a ghost that is stuck. */
};

/* A file that execve has open, or that a ghost claims or waits for. */
struct program {
    fuse_ino_t ino;
    unsigned opens;     /* The opens by execve. An OPEN that failed has no RELEASE, and stays counted. */
    uint64_t opened_ms; /* The time of the last of them. */
    unsigned claims, waiting;
    uint64_t grants; /* how often the waiting ghosts were given their claims */
    UT_hash_handle hh;
};

struct parked {
    fuse_req_t req;
    uint64_t unique, until_ms;
    fuse_ino_t ino;
    struct fuse_file_info fi;
    struct parked *prev, *next;
};

struct execs {
    struct mutex lock;
    pthread_cond_t changed; /* It uses CLOCK_MONOTONIC. */
    struct program *programs;
    struct parked *parked; /* The waiting OPENs, oldest first. Each process in execve has at most one. */
    bool minded;           /* A thread is serving the parked requests. */
};

struct execs *execs_new(void)
{
    struct execs *execs = mem_new(sizeof *execs);
    mutex_init(&execs->lock, RANK_EXECS);
    condition_init(&execs->changed);
    return execs;
}

void execs_free(struct execs *execs)
{
    struct program *program = execs->programs, *next;
    HASH_CLEAR(hh, execs->programs); /* This frees only the table. The items stay linked. */
    for (; program; program = next) {
        next = program->hh.next;
        free(program);
    }
    pthread_cond_destroy(&execs->changed);
    mutex_destroy(&execs->lock);
    free(execs);
}

/* --- the table; the caller holds the lock --- */

static struct program *find_program(struct execs *execs, fuse_ino_t ino)
{
    struct program *program;
    HASH_FIND(hh, execs->programs, &ino, sizeof ino, program);
    return program;
}

static void drop_if_idle(struct execs *execs, struct program *program)
{
    if (program->opens || program->claims || program->waiting)
        return;
    HASH_DEL(execs->programs, program);
    free(program);
}

/* A mount has at most LIMIT_HANDLES open files, so only failed OPENs can overfill the table. The oldest entry is then
 * dropped. */
static void limit_programs(struct execs *execs)
{
    if (HASH_COUNT(execs->programs) <= LIMIT_HANDLES)
        return;
    execs->programs->opens = 0;
    drop_if_idle(execs, execs->programs);
}

static struct program *add_program(struct execs *execs, fuse_ino_t ino)
{
    struct program *program = find_program(execs, ino);
    if (program)
        return program;
    program = mem_new(sizeof *program);
    program->ino = ino;
    HASH_ADD(hh, execs->programs, ino, sizeof program->ino, program);
    return program;
}

/* --- ghosts --- */

/* Returns whether an execve may be in progress. Once the program runs, the kernel itself refuses the ghost's open. */
static bool is_starting(const struct program *program)
{
    return program->opens && clock_ms() < program->opened_ms + STARTED_MS;
}

/* Waits for execs_release to hand over a claim, and returns whether it did. The direct handover keeps the next execve
 * from getting in first. */
static bool await_grant(struct execs *execs, struct program *program)
{
    const struct timespec until = clock_at_ms(clock_ms() + EXEC_SCRIPT_MS);
    const uint64_t grants = program->grants;
    program->waiting++;
    while (program->grants == grants && !mutex_wait(&execs->lock, &execs->changed, &until))
        ;
    program->waiting -= program->grants == grants;
    return program->grants != grants;
}

bool execs_claim(struct execs *execs, fuse_ino_t ino)
{
    mutex_lock(&execs->lock);
    struct program *program = add_program(execs, ino);
    bool claimed = !is_starting(program);
    if (claimed)
        program->claims++;
    else
        claimed = await_grant(execs, program);
    drop_if_idle(execs, program);
    mutex_unlock(&execs->lock);
    return claimed;
}

void execs_unclaim(struct execs *execs, fuse_ino_t ino)
{
    mutex_lock(&execs->lock);
    struct program *program = find_program(execs, ino);
    program->claims--;
    drop_if_idle(execs, program);
    if (execs->parked)
        pthread_cond_broadcast(&execs->changed);
    mutex_unlock(&execs->lock);
}

/* --- execve --- */

static bool is_claimed(struct execs *execs, fuse_ino_t ino)
{
    const struct program *program = find_program(execs, ino);
    return program && program->claims;
}

/* Returns a request that may go on, or NULL. */
static struct parked *take_parked(struct execs *execs)
{
    const uint64_t now_ms = clock_ms();
    struct parked *parked = execs->parked;
    while (parked && is_claimed(execs, parked->ino) && now_ms < parked->until_ms)
        parked = parked->next;
    if (parked)
        DL_DELETE(execs->parked, parked);
    return parked;
}

/* Serves the parked requests until none is left. Only one thread does this, because the ghost needs the other threads
 * for its own requests. */
static void mind_parked(struct execs *execs, open_handler *open)
{
    execs->minded = true;
    while (execs->parked) {
        const struct timespec until = clock_at_ms(execs->parked->until_ms);
        struct parked *parked = take_parked(execs);
        if (!parked) {
            mutex_wait(&execs->lock, &execs->changed, &until);
            continue;
        }
        mutex_unlock(&execs->lock);
        request_set_unique(parked->unique);
        open(parked->req, parked->ino, &parked->fi);
        free(parked);
        mutex_lock(&execs->lock);
    }
    execs->minded = false;
}

void execs_open(struct execs *execs, fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, open_handler *open)
{
    if (!(fi->flags & OPEN_FOR_EXEC)) {
        open(req, ino, fi);
        return;
    }
    mutex_lock(&execs->lock);
    struct program *program = add_program(execs, ino);
    const bool waits = program->claims > 0;
    program->opens++;
    program->opened_ms = clock_ms();
    if (waits) {
        struct parked *parked = mem_alloc(sizeof *parked);
        *parked = (struct parked){
            .req = req, .unique = request_unique(), .until_ms = program->opened_ms + PARKED_MS, .ino = ino, .fi = *fi};
        DL_APPEND(execs->parked, parked);
    }
    limit_programs(execs);
    if (waits && !execs->minded)
        mind_parked(execs, open);
    mutex_unlock(&execs->lock);
    if (!waits)
        open(req, ino, fi);
}

/* A file that was opened under the previous worker is not counted. */
void execs_release(struct execs *execs, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    if (!(fi->flags & OPEN_FOR_EXEC))
        return;
    mutex_lock(&execs->lock);
    struct program *program = find_program(execs, ino);
    if (program && program->opens && !--program->opens) {
        program->claims += program->waiting;
        program->waiting = 0;
        program->grants++;
        pthread_cond_broadcast(&execs->changed);
        drop_if_idle(execs, program);
    }
    mutex_unlock(&execs->lock);
}
