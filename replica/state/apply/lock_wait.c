/* lock_wait.c - who waits for whom: a search from owner to owner, along the locks that keep each from what it waits for
 * (lock.h says what waiting is).
 *
 * Readers search too, several at once: what a search has seen is noted beside the state. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/base/plant.h"
#include "replica/state/lock.h"

struct search {
    const struct state *state;
    const struct lock_owner *target;   /* the search ends where it is found; NULL: it goes through to the end */
    bool asks;                         /* the target is about to wait for one thing more */
    bool holders_only;                 /* of what is held, not of what was asked for earlier */
    bool whole;                        /* nobody is overtaken */
    bool *reached;                     /* by lock_owner.at */
    const struct lock_owner **pending; /* reached, what they wait for has not been looked at */
    size_t pending_count;
};

static void search_begin(struct search *search, const struct state *state, const struct lock_owner *target)
{
    size_t owners = state->locks.owner_count;
    *search = (struct search){.state = state, .target = target};
    search->reached = mem_new(owners * sizeof *search->reached + 1);
    search->pending = mem_new(owners * sizeof(*search->pending) + 1);
}

static void search_end(struct search *search)
{
    free(search->reached);
    free((void *)search->pending);
}

/* Whatever this owner waits for is looked at later: a process with several threads may wait for several things. */
static void reach_owner(struct search *search, const struct lock_owner *owner)
{
    if (search->reached[owner->at])
        return;
    search->reached[owner->at] = true;
    if (!hook_alone(&owner->waits))
        search->pending[search->pending_count++] = owner;
}

/* Whether an owner holds some of a znode; against `waiter`, if that is not NULL. */
static bool holds_here(const struct lock_owner *owner, const struct locked *locked, const struct lock *waiter)
{
    struct held_walk walk = held_walk(owner, locked);
    for (const struct lock *held; (held = held_next(&walk)) != NULL;)
        if (waiter == NULL || lock_conflicts(held, waiter))
            return true;
    return false;
}

/* Whether an owner waits for one thing, and is not about to wait for another. */
static bool waits_once(const struct search *search, const struct lock_owner *owner)
{
    return owner->waits.next->next == &owner->waits && !(search->asks && owner == search->target);
}

/* Nobody is in the way of a shared lock but who has an exclusive one. */
static struct lock *first_holder(const struct locked *locked, const struct lock *lock)
{
    return lock->exclusive || locked->exclusive > 0 ? lock_first(&locked->holders) : NULL;
}

/* Goes on from the holders that conflict with a lock. True: the target is one of them. */
static bool follow_holders(struct search *search, const struct lock *lock)
{
    const struct locked *locked = lock->locked;
    for (const struct lock *other = first_holder(locked, lock); other != NULL;
         other = lock_next(&locked->holders, other)) {
        if (!lock_conflicts(other, lock))
            continue;
        if (other->whose == search->target)
            return true;
        reach_owner(search, other->whose);
    }
    return false;
}

/* The same of those that wait and were there before a lock of `owner`. One that waits for what that owner holds, and
 * for nothing else, is overtaken (lock_blocker). */
static bool follow_waiters(struct search *search, const struct lock *lock, const struct lock_owner *owner)
{
    const struct locked *locked = lock->locked;
    bool overtakes =
        search->state->version >= STATE_VERSION_DEADLOCKS && !search->whole && holds_here(owner, locked, NULL);
    for (const struct lock *other = lock_first(&locked->waiters); other != NULL && other != lock;
         other = lock_next(&locked->waiters, other)) {
        if (!lock_conflicts(other, lock) ||
            (overtakes && holds_here(owner, locked, other) && waits_once(search, other->whose)))
            continue;
        if (other->whose == search->target)
            return true;
        reach_owner(search, other->whose);
    }
    return false;
}

static bool search_run(struct search *search)
{
    while (search->pending_count > 0) {
        const struct lock_owner *owner = search->pending[--search->pending_count];
        for (const struct hook *hook = owner->waits.next; hook != &owner->waits; hook = hook->next) {
            const struct lock *wait = lock_of_sibling(hook);
            if (follow_holders(search, wait) || (!search->holders_only && follow_waiters(search, wait, owner)))
                return true;
        }
    }
    return false;
}

/* Whether somebody may wait for an owner: somebody waits where it holds something, or behind it. If not, no search can
 * find it, and most have but the one lock that they ask for. */
static bool is_wanted(const struct lock_owner *owner)
{
    if (owner == NULL)
        return false;
    for (const struct hook *hook = owner->waits.next; hook != &owner->waits; hook = hook->next) {
        const struct lock *wait = lock_of_sibling(hook);
        if (wait->order.next != &wait->locked->waiters)
            return true;
    }
    for (const struct hook *hook = owner->held.next; hook != &owner->held; hook = hook->next)
        if (!hook_alone(&lock_of_sibling(hook)->locked->waiters))
            return true;
    return false;
}

void lock_reach_forget(struct lock_reach *reach)
{
    free(reach->reached);
    *reach = (struct lock_reach){0};
}

static void search_all(const struct state *state, const struct lock_owner *from, struct lock_reach *reach)
{
    struct search search;
    lock_reach_forget(reach);
    search_begin(&search, state, NULL);
    reach_owner(&search, from);
    search_run(&search);
    free((void *)search.pending);
    *reach = (struct lock_reach){from, search.reached};
}

/* Whether one owner waits for another. Many ask in a row whether the same one waits for them: the readers behind a
 * writer. */
static bool waits_for(const struct state *state, const struct lock_owner *from, const struct lock_owner *target,
                      struct lock_reach *reach)
{
    if (reach->from != from)
        search_all(state, from, reach);
    return reach->reached[target->at];
}

static struct lock *blocking_holder(const struct locked *locked, const struct lock *lock)
{
    struct lock *other = first_holder(locked, lock);
    while (other != NULL && !(lock_conflicts(other, lock) && !(STATE_BUG(READERS_IGNORED) && !other->exclusive)))
        other = lock_next(&locked->holders, other);
    return other;
}

/* The next in the queue that conflicts with a lock, from `other` on and before the lock itself. */
static const struct lock *conflicting_waiter(const struct locked *locked, const struct lock *other,
                                             const struct lock *lock)
{
    while (other != NULL && other != lock && (STATE_BUG(QUEUE_JUMPED) || !lock_conflicts(other, lock)))
        other = lock_next(&locked->waiters, other);
    return other == lock ? NULL : other;
}

/* An earlier waiter is in the way, unless it waits for the owner itself. */
static const struct lock *blocking_waiter(const struct state *state, const struct lock *lock, struct lock_reach *reach)
{
    const struct locked *locked = lock->locked;
    const struct lock *other = conflicting_waiter(locked, lock_first(&locked->waiters), lock);
    const struct lock_owner *owner = other == NULL ? NULL : lock_owner_find(state, lock);
    if (!is_wanted(owner))
        return other;
    while (other != NULL && waits_for(state, other->whose, owner, reach))
        other = conflicting_waiter(locked, lock_next(&locked->waiters, other), lock);
    return other;
}

const struct lock *lock_blocker(const struct state *state, const struct lock *lock)
{
    if (lock->locked == NULL)
        return NULL;
    struct lock_reach reach = {0};
    const struct lock *other = blocking_holder(lock->locked, lock);
    if (other == NULL)
        other = blocking_waiter(state, lock, &reach);
    lock_reach_forget(&reach);
    return other;
}

bool lock_waits(const struct state *state, struct lock *waiter, struct lock_reach *reach)
{
    if (!hook_alone(&waiter->kept))
        return true;
    struct lock *holder = blocking_holder(waiter->locked, waiter);
    if (holder == NULL)
        return blocking_waiter(state, waiter, reach) != NULL;
    hook_insert(&waiter->kept, &holder->kept);
    return true;
}

/* Up to version 4 a circle through the queue was a deadlock too. */
static bool circle_before(struct search *search, const struct lock *lock)
{
    search->asks = true;
    if (search->state->version >= STATE_VERSION_DEADLOCKS)
        reach_owner(search, search->target); /* who waits for one thing more is overtaken no more */
    return follow_holders(search, lock) || follow_waiters(search, lock, search->target) || search_run(search);
}

bool lock_deadlocks(const struct state *state, const struct lock *lock)
{
    const struct lock_owner *owner = lock_owner_find(state, lock);
    struct search search;
    bool found;
    if (!is_wanted(owner))
        return false;
    search_begin(&search, state, owner);
    search.holders_only = state->version >= STATE_VERSION_CIRCLES;
    if (search.holders_only)
        found = follow_holders(&search, lock) || search_run(&search);
    else
        found = circle_before(&search, lock);
    search_end(&search);
    return found;
}

bool lock_circles(const struct state *state, const struct lock *waiter)
{
    struct search search;
    if (!is_wanted(waiter->whose))
        return false;
    search_begin(&search, state, waiter->whose);
    search.whole = true;
    reach_owner(&search, waiter->whose);
    bool found = search_run(&search);
    search_end(&search);
    return found;
}
