/* Handles the close of descriptors and the end of a session, and runs the thread for timeouts and retries. */
#include "fs/mount/locks/lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>
#include <utlist.h>

#include "fs/mount/base/unnamed.h"
#include "fs/mount/base/writeback.h"
#include "fs/mount/locks/lock_internal.h"
#include "fs/mount/locks/lock_unnamed.h"
#include "fs/mount/processes/fence.h"
#include "proto/base/memory.h"

enum { RETRY_MS = 100 }; /* between attempts to submit an unlock */

/* --- the thread --- */

static void sleep_until(struct locks *locks, uint64_t until_ms)
{
    struct timespec until = clock_at_ms(until_ms);
    mutex_wait(&locks->mutex, &locks->moved, until_ms == UINT64_MAX ? NULL : &until);
}

static void *run_locks(void *arg)
{
    struct locks *locks = arg;
    uint64_t tried_ms = 0;
    pthread_setname_np(pthread_self(), "pact-locks");
    for (;;) {
        waits_run(locks, clock_ms());
        mutex_lock(&locks->mutex);
        uint64_t due_ms = waits_due_ms(locks);
        bool again = releases_wait(locks);
        if (again && tried_ms + RETRY_MS < due_ms)
            due_ms = tried_ms + RETRY_MS;
        if (!locks->stopping && clock_ms() < due_ms)
            sleep_until(locks, due_ms);
        bool stopping = locks->stopping;
        locks_leave(locks);
        if (stopping)
            return NULL;
        if (again && clock_ms() >= tried_ms + RETRY_MS) {
            tried_ms = clock_ms();
            mutex_lock(&locks->order);
            releases_run(locks, 0);
            mutex_unlock(&locks->order);
        }
    }
}

struct locks *locks_new(struct mount *mount)
{
    struct locks *locks = mem_new(sizeof *locks);
    locks->mount = mount;
    mutex_init(&locks->order, RANK_LOCK_ORDER);
    mutex_init(&locks->mutex, RANK_LOCK_TABLE);
    condition_init(&locks->moved);
    if (!pthread_create(&locks->thread, NULL, run_locks, locks))
        return locks;
    free(locks);
    return NULL;
}

void locks_stop(struct locks *locks)
{
    mutex_lock(&locks->mutex);
    locks->stopping = true;
    pthread_cond_signal(&locks->moved);
    locks_leave(locks);
    pthread_join(locks->thread, NULL);
}

/* --- the end of a session --- */

static void lose_held_locks(struct locks *locks)
{
    struct lock_node *node, *following;
    struct held_lock *held_lock, *next;
    HASH_ITER(hh, locks->nodes, node, following)
    {
        DL_FOREACH_SAFE(node->held_locks, held_lock, next)
        {
            if (held_lock->granted)
                handle_lose_lock(held_lock->handle);
            held_lock->granted = false;
            held_lock->holders = (struct lock_holders){0}; /* The holders were dropped with the session. */
            held_lock_trim(locks, held_lock);              /* A request in flight keeps the held_lock. */
        }
    }
}

void locks_expired(struct locks *locks)
{
    waits_end(locks);
    mutex_lock(&locks->mutex);
    lose_held_locks(locks);
    releases_forget(locks);
    locks_leave(locks);
    fence_unseen(locks->mount);
}

void locks_free(struct locks *locks)
{
    if (!locks)
        return;
    locks_expired(locks);
    unnamed_free(locks);
    pthread_cond_destroy(&locks->moved);
    mutex_destroy(&locks->mutex);
    mutex_destroy(&locks->order);
    free(locks);
}

/* --- closing descriptors --- */

void locks_flush(const struct handle *handle, uint64_t owner, fuse_req_t req, int code)
{
    struct locks *locks = handle->mount->locks;
    struct op_unlock op = {
        .id = handle->id, .scope = UNLOCK_RANGE, .space = LOCK_POSIX, .owner = owner, .end = INT64_MAX};
    if (unnamed_is(handle->id))
        unnamed_unlock(locks, &op);
    bool withdrawn = waits_withdraw(locks, handle, owner);
    mutex_lock(&locks->mutex);
    bool held = held_locks_owned(locks, handle->id, LOCK_POSIX, owner);
    held_locks_flushed(locks, handle);
    locks_leave(locks);
    if (held || withdrawn) /* the unlock follows the withdrawals, so its reply covers them */
        lock_give_up(locks, &op, NULL, req, code);
    else
        reply_code(req, code);
}

/* The held_locks are removed only after the unlock is submitted. A request that waited for this RELEASE is therefore
 * submitted after the unlock. */
void locks_release(struct locks *locks, const struct handle *handle)
{
    struct op_unlock op = {.id = handle->id, .scope = UNLOCK_HANDLE, .handle = handle->fh};
    if (unnamed_is(handle->id))
        unnamed_unlock(locks, &op);
    mutex_lock(&locks->mutex);
    bool waited = waits_close(locks, handle), any = held_locks_of(locks, handle) || waited;
    locks_leave(locks);
    if (!any)
        return;
    lock_give_up(locks, &op, NULL, NULL, ERR_OK);
    mutex_lock(&locks->mutex);
    held_locks_end(locks, handle);
    locks_leave(locks);
    writeback_notify(locks->mount->writeback, &locks->mount->released);
}

/* --- requests of the kernel --- */

void locks_unlock(struct locks *locks, const struct op_unlock *op, fuse_req_t req, int code)
{
    lock_give_up(locks, op, NULL, req, code);
}

uint64_t locks_closing_ms(struct locks *locks, const struct handle *handle)
{
    mutex_lock(&locks->mutex);
    const uint64_t until_ms = held_locks_closing_ms(locks, handle);
    locks_leave(locks);
    return until_ms;
}

bool locks_hold(struct locks *locks, const struct op_unlock *op)
{
    mutex_lock(&locks->mutex);
    bool any = held_locks_owned(locks, op->id, op->space, op->owner);
    locks_leave(locks);
    return any;
}
