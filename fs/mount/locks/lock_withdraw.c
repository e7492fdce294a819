/* Withdraws lock requests that nobody waits for any more, and releases what they were granted. */
#include <utlist.h>

#include "fs/mount/locks/lock_internal.h"

/* --- who still wants the lock --- */

static const enum wait_interest interest_after[][WAIT_CAUSES] = {
    /* The columns are CALLER_LEFT, OWNER_ASKED_ANEW and HANDLE_CLOSED. */
    [WAIT_WANTED] = {WAIT_WITHDRAWN, WAIT_SUPERSEDED, WAIT_CLOSED},
    [WAIT_WITHDRAWN] = {WAIT_WITHDRAWN, WAIT_SUPERSEDED, WAIT_CLOSED},
    [WAIT_SUPERSEDED] = {WAIT_SUPERSEDED, WAIT_SUPERSEDED, WAIT_CLOSED_SUPERSEDED},
    [WAIT_CLOSED] = {WAIT_CLOSED, WAIT_CLOSED_SUPERSEDED, WAIT_CLOSED},
    [WAIT_CLOSED_SUPERSEDED] = {WAIT_CLOSED_SUPERSEDED, WAIT_CLOSED_SUPERSEDED, WAIT_CLOSED_SUPERSEDED},
};

void wait_lose_interest(struct wait *wait, enum wait_cause cause)
{
    wait->interest = interest_after[wait->interest][cause];
    wait->until_ms = 0;
}

bool wait_unwanted(const struct wait *wait)
{
    return wait->interest != WAIT_WANTED && wait->interest != WAIT_SUPERSEDED;
}

/* --- giving up --- */

void wait_give_up_granted(struct wait *wait)
{
    struct op_unlock unlock = {.id = wait->op.id, .scope = UNLOCK_HANDLE, .handle = wait->op.handle};
    if (wait->interest == WAIT_CLOSED || wait->interest == WAIT_CLOSED_SUPERSEDED)
        lock_give_up(wait->locks, &unlock, NULL, NULL, ERR_OK);
    else
        before_put_back(wait);
}

/* The wait stays listed until the unlock is done, because it may be granted first. */
void wait_give_up_place(struct wait *wait)
{
    struct op_unlock unlock = {.id = wait->op.id, .scope = UNLOCK_WAITER, .lock = wait->lock};
    lock_give_up(wait->locks, &unlock, wait, NULL, ERR_OK);
}

void wait_is_gone(struct wait *wait)
{
    wait_unlist(wait);
    wait_unref(wait);
}

/* --- the owner asks anew --- */

static bool concerns(const struct wait *wait, enum lock_space space, uint64_t owner, uint64_t start, uint64_t end)
{
    return wait->op.space == space && wait->op.owner == owner && wait->op.start <= end && start <= wait->op.end;
}

bool waits_undone(struct locks *locks, const struct op_unlock *op)
{
    struct lock_node *node = op->scope == UNLOCK_RANGE ? lock_node_find(locks, op->id) : NULL;
    const struct wait *wait;
    if (node)
        DL_FOREACH(node->waits, wait)
        {
            if (wait->progress == WAIT_SUBMITTED && wait->interest == WAIT_WANTED && !wait->lock &&
                wait->code == ERR_LOCK_WAITS && concerns(wait, op->space, op->owner, op->start, op->end))
                return true;
        }
    return false;
}

/* Returns a kept or withdrawn wait of the same owner that overlaps `than`, with a reference, or NULL. */
static struct wait *find_older(const struct wait *than)
{
    const struct op_lock *op = &than->op;
    struct wait *wait;
    DL_FOREACH(waits_on(than->locks, than->op.id), wait)
    {
        bool unused = wait->interest == WAIT_WANTED ? wait->until_ms != 0
                                                    : wait->interest == WAIT_WITHDRAWN || wait->interest == WAIT_CLOSED;
        if (wait == than || !unused || !concerns(wait, op->space, op->owner, op->start, op->end))
            continue;
        wait->refs++;
        return wait;
    }
    return NULL;
}

void waits_supersede(const struct wait *by)
{
    struct locks *locks = by->locks;
    struct wait *wait;
    mutex_lock(&locks->mutex);
    while ((wait = find_older(by))) {
        bool granted = wait->code == ERR_OK, waits = wait->lock && !granted && wait->interest == WAIT_WANTED;
        wait_lose_interest(wait, OWNER_ASKED_ANEW);
        if (granted)
            wait_unlist(wait);
        locks_leave(locks);
        if (waits)
            wait_give_up_place(wait);
        wait_give_up_granted(wait); /* it may have been granted by now */
        mutex_lock(&locks->mutex);
        wait_unref(wait);
    }
    locks_leave(locks);
}

/* --- what is kept --- */

/* Withdraws a kept wait whose request did not come again. The caller holds `order` and the mutex; this releases the
 * mutex. */
static void withdraw(struct wait *wait)
{
    struct locks *locks = wait->locks;
    bool granted = wait->code == ERR_OK;
    wait_lose_interest(wait, CALLER_LEFT);
    wait->refs++;
    uint64_t lock = wait->lock, ticket = wait->ticket;
    bool gives_up = granted && wait_unwanted(wait);
    if (granted)
        wait_unlist(wait);
    locks_leave(locks);
    if (gives_up)
        wait_give_up_granted(wait);
    else if (lock && !granted)
        wait_give_up_place(wait);
    else if (ticket && !lock)
        client_withdraw(locks->mount->client, ticket); /* else its result will show what is to be given up */
    mutex_lock(&locks->mutex);
    wait_unref(wait);
    locks_leave(locks);
}

/* Returns the first kept wait that is due by `until_ms`. If there is none, it returns NULL and *next_ms is when the
 * next is due. */
static struct wait *find_kept(struct locks *locks, uint64_t until_ms, uint64_t *next_ms)
{
    struct lock_node *node, *following;
    struct wait *wait;
    *next_ms = UINT64_MAX;
    HASH_ITER(hh, locks->nodes, node, following)
    {
        DL_FOREACH(node->waits, wait)
        {
            if (wait->until_ms && wait->until_ms <= until_ms)
                return wait;
            if (wait->until_ms && wait->until_ms < *next_ms)
                *next_ms = wait->until_ms;
        }
    }
    return NULL;
}

uint64_t waits_due_ms(struct locks *locks)
{
    uint64_t next_ms;
    find_kept(locks, 0, &next_ms);
    return next_ms;
}

void waits_run(struct locks *locks, uint64_t now_ms)
{
    struct wait *wait;
    uint64_t next_ms;
    mutex_lock(&locks->order);
    mutex_lock(&locks->mutex);
    while ((wait = find_kept(locks, now_ms, &next_ms))) {
        withdraw(wait);
        mutex_lock(&locks->mutex);
    }
    locks_leave(locks);
    mutex_unlock(&locks->order);
}

/* Returns a kept wait of the process that closes a descriptor of this handle, or NULL. */
static struct wait *find_closing(struct locks *locks, const struct handle *handle, uint64_t owner)
{
    struct wait *wait;
    DL_FOREACH(waits_on(locks, handle->id), wait)
    {
        bool its = wait->op.space == LOCK_POSIX ? wait->op.owner == owner : wait->op.handle == handle->fh;
        if (wait->until_ms && its)
            return wait;
    }
    return NULL;
}

bool waits_withdraw(struct locks *locks, const struct handle *handle, uint64_t owner)
{
    struct wait *wait;
    bool any = false;
    mutex_lock(&locks->order);
    mutex_lock(&locks->mutex);
    while ((wait = find_closing(locks, handle, owner))) {
        any = true;
        withdraw(wait);
        mutex_lock(&locks->mutex);
    }
    locks_leave(locks);
    mutex_unlock(&locks->order);
    return any;
}

bool waits_close(struct locks *locks, const struct handle *handle)
{
    struct wait *wait, *next;
    bool any = false;
    DL_FOREACH_SAFE(waits_on(locks, handle->id), wait, next)
    {
        if (wait->op.handle != handle->fh)
            continue;
        any = true;
        wait_lose_interest(wait, HANDLE_CLOSED);
        if (wait->lock)
            wait_unlist(wait); /* the handle's unlock ends it */
        else
            wait_leave_held_lock(wait); /* its result is still to come */
    }
    return any;
}
