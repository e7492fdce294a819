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
#include "fs/mount/locks/lock_internal.h"
#include "fs/mount/locks/lock_unnamed.h"
#include "fs/mount/processes/fence.h"
#include "proto/base/memory.h"

enum { RETRY_MS = 100 }; /* between attempts to submit an unlock */

/* --- the thread --- */

static void sleep_until(struct locks *locks, pthread_cond_t *cond, uint64_t until_ms)
{
    struct timespec until = clock_at_ms(until_ms);
    if (until_ms == UINT64_MAX)
        pthread_cond_wait(cond, &locks->mutex);
    else
        pthread_cond_timedwait(cond, &locks->mutex, &until);
}

static void *run_locks(void *arg)
{
    struct locks *locks = arg;
    uint64_t tried_ms = 0;
    pthread_setname_np(pthread_self(), "pact-locks");
    for (;;) {
        uint64_t due_ms = waits_run(locks, clock_ms());
        pthread_mutex_lock(&locks->mutex);
        bool again = releases_wait(locks);
        if (again && tried_ms + RETRY_MS < due_ms)
            due_ms = tried_ms + RETRY_MS;
        if (!locks->stopping && clock_ms() < due_ms)
            sleep_until(locks, &locks->moved, due_ms);
        bool stopping = locks->stopping;
        pthread_mutex_unlock(&locks->mutex);
        if (stopping)
            return NULL;
        if (again && clock_ms() >= tried_ms + RETRY_MS) {
            tried_ms = clock_ms();
            pthread_mutex_lock(&locks->order);
            releases_run(locks, 0);
            pthread_mutex_unlock(&locks->order);
        }
    }
}

struct locks *locks_new(struct mount *mount)
{
    struct locks *locks = mem_new(sizeof *locks);
    locks->mount = mount;
    pthread_mutex_init(&locks->order, NULL);
    pthread_mutex_init(&locks->mutex, NULL);
    condition_init(&locks->moved);
    condition_init(&locks->released);
    if (!pthread_create(&locks->thread, NULL, run_locks, locks))
        return locks;
    free(locks);
    return NULL;
}

void locks_stop(struct locks *locks)
{
    pthread_mutex_lock(&locks->mutex);
    locks->stopping = true;
    pthread_cond_signal(&locks->moved);
    pthread_mutex_unlock(&locks->mutex);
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
    pthread_mutex_lock(&locks->mutex);
    lose_held_locks(locks);
    releases_forget(locks);
    pthread_mutex_unlock(&locks->mutex);
    fence_unseen(locks->mount);
}

void locks_free(struct locks *locks)
{
    if (!locks)
        return;
    locks_expired(locks);
    unnamed_free(locks);
    pthread_cond_destroy(&locks->moved);
    pthread_cond_destroy(&locks->released);
    pthread_mutex_destroy(&locks->mutex);
    pthread_mutex_destroy(&locks->order);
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
    pthread_mutex_lock(&locks->mutex);
    bool held = held_locks_owned(locks, handle->id, LOCK_POSIX, owner);
    held_locks_flushed(locks, handle);
    pthread_mutex_unlock(&locks->mutex);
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
    pthread_mutex_lock(&locks->mutex);
    bool waited = waits_close(locks, handle), any = held_locks_of(locks, handle) || waited;
    pthread_mutex_unlock(&locks->mutex);
    if (!any)
        return;
    lock_give_up(locks, &op, NULL, NULL, ERR_OK);
    pthread_mutex_lock(&locks->mutex);
    held_locks_end(locks, handle);
    pthread_cond_broadcast(&locks->released);
    pthread_mutex_unlock(&locks->mutex);
}

/* --- requests of the kernel --- */

void locks_unlock(struct locks *locks, const struct op_unlock *op, fuse_req_t req, int code)
{
    lock_give_up(locks, op, NULL, req, code);
}

/* Later closes do not extend the wait, because a holder's children close inherited descriptors again and again. */
void locks_wait_for_release(struct locks *locks, const struct handle *handle)
{
    pthread_mutex_lock(&locks->mutex);
    uint64_t until_ms = held_locks_closing_ms(locks, handle), now_ms;
    while ((now_ms = clock_ms()) < until_ms && held_locks_closing_ms(locks, handle) > now_ms)
        sleep_until(locks, &locks->released, until_ms);
    pthread_mutex_unlock(&locks->mutex);
}

bool locks_hold(struct locks *locks, const struct op_unlock *op)
{
    pthread_mutex_lock(&locks->mutex);
    bool any = held_locks_owned(locks, op->id, op->space, op->owner);
    pthread_mutex_unlock(&locks->mutex);
    return any;
}
