#include "fs/mount/locks/lock_unnamed.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/mount/locks/lock_internal.h"
#include "proto/base/memory.h"

/* A lock that is held or awaited. The list is in the order in which the locks were granted or began to wait. */
struct own_lock {
    struct lock_info info;
    fuse_req_t req; /* The request, if the lock is awaited. */
    struct own_lock *prev, *next;
};

/* --- the list: under the mutex --- */

static bool overlap(const struct lock_info *a, const struct lock_info *b)
{
    return a->id == b->id && a->space == b->space && a->start <= b->end && b->start <= a->end;
}

static struct own_lock *find_conflict(struct locks *locks, const struct lock_info *asked)
{
    struct own_lock *held;
    DL_FOREACH(locks->unnamed, held)
    {
        if (!held->info.waiting && overlap(&held->info, asked) && held->info.owner != asked->owner &&
            (held->info.exclusive || asked->exclusive))
            break;
    }
    return held;
}

static struct own_lock *add_lock(struct locks *locks, const struct lock_info *info, fuse_req_t req)
{
    struct own_lock *lock = mem_alloc(sizeof *lock);
    *lock = (struct own_lock){.info = *info, .req = req};
    DL_APPEND(locks->unnamed, lock);
    return lock;
}

static void drop_lock(struct locks *locks, struct own_lock *lock)
{
    DL_DELETE(locks->unnamed, lock);
    free(lock);
}

/* Removes a range from its owner's locks. A lock that extends beyond both ends is split in two. */
static void cut_range(struct locks *locks, const struct lock_info *range)
{
    struct own_lock *held, *next;
    DL_FOREACH_SAFE(locks->unnamed, held, next)
    {
        struct lock_info after = held->info;
        if (held->info.waiting || held->info.owner != range->owner || !overlap(&held->info, range))
            continue;
        after.start = range->end + 1;
        if (held->info.end > range->end)
            add_lock(locks, &after, NULL);
        if (held->info.start < range->start)
            held->info.end = range->start - 1;
        else
            drop_lock(locks, held);
    }
}

static void hold_range(struct locks *locks, const struct lock_info *asked)
{
    struct lock_info held = *asked;
    held.waiting = false;
    cut_range(locks, asked);
    add_lock(locks, &held, NULL);
}

/* Grants the lock to the first waiter that has no conflict, and returns its request, or NULL. */
static fuse_req_t grant_next(struct locks *locks)
{
    struct own_lock *waiter;
    fuse_req_t req = NULL;
    DL_FOREACH(locks->unnamed, waiter)
    {
        if (waiter->info.waiting && !find_conflict(locks, &waiter->info))
            break;
    }
    if (waiter) {
        req = waiter->req;
        hold_range(locks, &waiter->info);
        drop_lock(locks, waiter);
    }
    return req;
}

/* --- requests --- */

static void answer_lock(fuse_req_t req, int code)
{
    fuse_req_interrupt_func(req, NULL, NULL); /* This waits for a running end_wait. */
    reply_code(req, code);
}

static void grant_waiters(struct locks *locks)
{
    fuse_req_t req;
    do {
        mutex_lock(&locks->mutex);
        req = grant_next(locks);
        locks_leave(locks);
        if (req)
            answer_lock(req, ERR_OK);
    } while (req);
}

/* A signal ends the wait. */
static void end_wait(fuse_req_t req, void *arg)
{
    struct locks *locks = arg;
    struct own_lock *waiter;
    mutex_lock(&locks->mutex);
    DL_SEARCH_SCALAR(locks->unnamed, waiter, req, req);
    bool waits = waiter;
    if (waits)
        drop_lock(locks, waiter);
    locks_leave(locks);
    if (waits)
        send_reply_err(req, EINTR);
}

static struct lock_info info_of(const struct op_lock *op)
{
    struct lock_info info = {.id = op->id,
                             .space = op->space,
                             .exclusive = op->exclusive,
                             .waiting = op->wait,
                             .owner = op->owner,
                             .handle = op->handle,
                             .start = op->start,
                             .end = op->end,
                             .lock = 1, /* Any name but 0 marks this as a lock. */
                             .pid = op->pid};
    memcpy(info.command, op->command.at, op->command.len);
    return info;
}

void unnamed_lock(const struct handle *handle, fuse_req_t req, const struct op_lock *op)
{
    struct locks *locks = handle->mount->locks;
    const struct lock_info asked = info_of(op);
    fuse_req_interrupt_func(req, end_wait, locks);
    mutex_lock(&locks->mutex);
    if (op->space == LOCK_FLOCK) /* As flock(2) says, the old lock is released first. */
        cut_range(locks, &asked);
    int code = find_conflict(locks, &asked) ? ERR_LOCKED : ERR_OK;
    if (code == ERR_OK)
        hold_range(locks, &asked);
    else if (op->wait)
        code = fuse_req_interrupted(req) ? ERR_INTERRUPTED : ERR_LOCK_WAITS;
    if (code == ERR_LOCK_WAITS)
        add_lock(locks, &asked, req);
    locks_leave(locks);
    if (code != ERR_LOCK_WAITS)
        answer_lock(req, code);
    grant_waiters(locks);
}

void unnamed_unlock(struct locks *locks, const struct op_unlock *op)
{
    const struct lock_info range = {
        .id = op->id, .space = op->space, .owner = op->owner, .start = op->start, .end = op->end};
    struct own_lock *lock, *next;
    mutex_lock(&locks->mutex);
    if (op->scope == UNLOCK_RANGE)
        cut_range(locks, &range);
    else
        DL_FOREACH_SAFE(locks->unnamed, lock, next)
        {
            if (lock->info.handle == op->handle && !lock->info.waiting)
                drop_lock(locks, lock);
        }
    locks_leave(locks);
    grant_waiters(locks);
}

bool unnamed_conflict(struct locks *locks, const struct op_lock *op, struct lock_info *found)
{
    const struct lock_info asked = info_of(op);
    mutex_lock(&locks->mutex);
    const struct own_lock *held = find_conflict(locks, &asked);
    if (held)
        *found = held->info;
    locks_leave(locks);
    return held;
}

/* --- the file gets its name --- */

/* Submits a lock that is held locally to the cluster. The caller holds `order`. */
static void pass_on_held(struct locks *locks, struct handle *handle, const struct lock_info *info)
{
    struct lock_holders holders;
    struct op_lock op = lock_op_of(info);
    if (lock_holders_note(locks, handle, &op, &holders) != ERR_OK)
        holders = (struct lock_holders){0};
    mutex_lock(&locks->mutex);
    held_lock_grant(locks, held_lock_get(lock_node_get(locks, info->id), handle, &op), &holders);
    locks_leave(locks);
    lock_put_back(locks, info);
}

static struct own_lock *take_lock_of(struct locks *locks, fuse_ino_t ino, bool waiting)
{
    struct own_lock *lock;
    mutex_lock(&locks->mutex);
    DL_FOREACH(locks->unnamed, lock)
    {
        if (lock->info.id == ino && lock->info.waiting == waiting)
            break;
    }
    if (lock)
        DL_DELETE(locks->unnamed, lock);
    locks_leave(locks);
    return lock;
}

/* Passes the file's held locks, or its waiting requests, on to the cluster. */
static void pass_on_locks(struct locks *locks, fuse_ino_t ino, uint64_t id, bool waiting)
{
    struct own_lock *lock;
    for (; (lock = take_lock_of(locks, ino, waiting)); free(lock)) {
        struct handle *handle = handle_lock(locks->mount, lock->info.handle);
        struct op_lock op = lock_op_of(&lock->info);
        op.id = lock->info.id = id;
        if (handle)
            mutex_unlock(&handle->lock);
        if (handle && waiting)
            lock_ask(handle, lock->req, &op, atomic_load(&locks->mount->own_session));
        else if (handle)
            pass_on_held(locks, handle, &lock->info);
        else if (waiting)
            answer_lock(lock->req, ERR_INVALID);
        if (handle)
            handle_unref(handle);
    }
}

/* This holds `order`, so new requests for the znode are submitted after the locks that the file already has. */
bool unnamed_name(struct locks *locks, fuse_ino_t ino, uint64_t id, struct data **last)
{
    mutex_lock(&locks->order);
    bool open = handles_name(locks->mount, ino, id, last);
    pass_on_locks(locks, ino, id, false);
    mutex_unlock(&locks->order);
    pass_on_locks(locks, ino, id, true);
    return open;
}

void unnamed_free(struct locks *locks)
{
    while (locks->unnamed) {
        if (locks->unnamed->info.waiting)
            answer_lock(locks->unnamed->req, ERR_SESSION_EXPIRED);
        drop_lock(locks, locks->unnamed);
    }
}

bool unnamed_any(struct locks *locks, pid_t *pid)
{
    mutex_lock(&locks->mutex);
    const bool any = locks->unnamed;
    *pid = any ? (pid_t)locks->unnamed->info.pid : 0;
    locks_leave(locks);
    return any;
}
