/* lock_wait.c - searches the wait-for graph: from each owner to the owners of the locks that block it. lock.h defines
 * waiting.
 *
 * Several readers may search at once, so a search keeps its marks outside the state. */
#include "replica/state/apply/lock_wait.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/apply/lock_cover.h"
#include "replica/state/base/plant.h"
#include "replica/state/lock.h"

struct lock_list {
    const struct lock **at;
    size_t count;
};

/* The holders or the waiters of one znode that a search has not used up yet, in their order. Locks of owners that were
 * already reached drop out. A search through a long queue therefore need not read the whole queue for each waiter. */
struct candidates {
    struct branch by_list;
    struct lock_list others, targets; /* `targets` has the locks of the search's target. */
};

struct search {
    const struct state *state;
    const struct lock_owner *target;   /* the search ends where it is found; NULL: it goes through to the end */
    bool asks;                         /* the target is about to wait for one thing more */
    bool holders_only;                 /* Only granted locks count, and not earlier requests. */
    bool whole;                        /* nobody is overtaken */
    bool *reached;                     /* by lock_owner.at */
    const struct lock_owner **pending; /* reached, what they wait for has not been looked at */
    size_t pending_count;
    struct treap candidates; /* The key is twice the znode's id for its holders, and one more for its waiters. */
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
    for (struct branch *branch; (branch = search->candidates.top) != NULL;) {
        struct candidates *candidates = CONTAINER_OF(branch, struct candidates, by_list);
        treap_remove(&search->candidates, branch);
        free((void *)candidates->others.at);
        free((void *)candidates->targets.at);
        free(candidates);
    }
    free(search->reached);
    free((void *)search->pending);
}

/* Queues the owner, so that the search follows its waits later. A process with threads may have several waits. */
static void reach_owner(struct search *search, const struct lock_owner *owner)
{
    if (search->reached[owner->at])
        return;
    search->reached[owner->at] = true;
    if (!hook_alone(&owner->waits))
        search->pending[search->pending_count++] = owner;
}

/* Returns whether an owner holds a lock on the znode. Unless `waiter` is NULL, the lock must conflict with it. */
static bool holds_here(const struct lock_owner *owner, const struct locked *locked, const struct lock *waiter)
{
    struct held_walk walk = held_walk(owner, locked);
    for (const struct lock *held; (held = held_next(&walk)) != NULL;)
        if (waiter == NULL || lock_conflicts(held, waiter))
            return true;
    return false;
}

/* Returns whether an owner waits for exactly one lock, and is not about to wait for another. */
static bool waits_once(const struct search *search, const struct lock_owner *owner)
{
    return owner->waits.next->next == &owner->waits && !(search->asks && owner == search->target);
}

/* Only an exclusive lock can block a shared one. */
static struct lock *first_holder(const struct locked *locked, const struct lock *lock)
{
    return lock->exclusive || locked->exclusive > 0 ? lock_first(&locked->holders) : NULL;
}

static struct candidates *candidates_of(struct search *search, const struct locked *locked, bool waiters)
{
    const uint64_t key = 2 * locked->by_id.key + waiters;
    const struct hook *list = waiters ? &locked->waiters : &locked->holders;
    struct branch *known = treap_find(&search->candidates, key);
    if (known != NULL)
        return CONTAINER_OF(known, struct candidates, by_list);
    struct candidates *candidates = mem_new(sizeof *candidates);
    candidates->by_list.key = key;
    candidates->others.at = mem_alloc((locked->count + 1) * sizeof(struct lock *));
    candidates->targets.at = mem_alloc((locked->count + 1) * sizeof(struct lock *));
    for (const struct lock *lock = lock_first(list); lock != NULL; lock = lock_next(list, lock)) {
        struct lock_list *to = lock->whose == search->target ? &candidates->targets : &candidates->others;
        to->at[to->count++] = lock;
    }
    treap_insert(&search->candidates, &candidates->by_list);
    return candidates;
}

/* Returns whether a lock has to wait for another. An earlier waiter is overtaken if it waits only for what the owner
 * `overtaker` holds (lock_blocker). `overtaker` may be NULL. */
static bool is_behind(const struct search *search, const struct lock *lock, const struct lock *other,
                      const struct lock_owner *overtaker)
{
    if (!lock_conflicts(other, lock))
        return false;
    return other->granted_zxid != 0 ||
           (lock_before(other, lock) &&
            !(overtaker != NULL && holds_here(overtaker, lock->locked, other) && waits_once(search, other->whose)));
}

/* Reaches the owners of the candidates that a lock has to wait for. Returns true if the target is one of them. */
static bool follow_waits(struct search *search, const struct lock *lock, struct candidates *candidates,
                         const struct lock_owner *overtaker)
{
    struct lock_list *others = &candidates->others;
    size_t kept = 0;
    for (size_t i = 0; i < candidates->targets.count && lock->whose != search->target; i++)
        if (is_behind(search, lock, candidates->targets.at[i], overtaker))
            return true;
    for (size_t i = 0; i < others->count; i++) {
        const struct lock *other = others->at[i];
        if (is_behind(search, lock, other, overtaker))
            reach_owner(search, other->whose);
        if (!search->reached[other->whose->at])
            others->at[kept++] = other;
    }
    others->count = kept;
    return false;
}

static bool follow_holders(struct search *search, const struct lock *lock)
{
    return first_holder(lock->locked, lock) != NULL &&
           follow_waits(search, lock, candidates_of(search, lock->locked, false), NULL);
}

static bool follow_waiters(struct search *search, const struct lock *lock, const struct lock_owner *owner)
{
    const bool overtakes =
        search->state->version >= STATE_VERSION_DEADLOCKS && !search->whole && holds_here(owner, lock->locked, NULL);
    return follow_waits(search, lock, candidates_of(search, lock->locked, true), overtakes ? owner : NULL);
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

/* Returns false if nobody can be waiting for the owner: no waiter is behind it, and no znode that it has locked has
 * waiters. That is the usual case, and it needs no search. */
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
    search_begin(&search, state, NULL);
    reach_owner(&search, from);
    search_run(&search);
    free(reach->reached);
    reach->from = from;
    reach->reached = search.reached;
    search.reached = NULL;
    search_end(&search);
}

/* Returns whether one owner waits for another. The search from `from` is kept in `reach`, because all readers behind a
 * writer ask about that writer. */
static bool waits_for(const struct state *state, const struct lock_owner *from, const struct lock_owner *target,
                      struct lock_reach *reach)
{
    if (reach->reached == NULL || reach->from != from)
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

bool lock_meets_holder(const struct lock *lock)
{
    return lock->locked != NULL && blocking_holder(lock->locked, lock) != NULL;
}

bool lock_waits(const struct state *state, struct lock *waiter, struct lock_reach *reach,
                const struct lock_cover *cover)
{
    if (!hook_alone(&waiter->kept))
        return true;
    struct lock *holder = lock_cover_admits(cover, waiter) ? NULL : blocking_holder(waiter->locked, waiter);
    if (holder == NULL)
        return blocking_waiter(state, waiter, reach) != NULL;
    hook_insert(&waiter->kept, &holder->kept);
    return true;
}

/* Up to state version 4, a cycle through the queue was a deadlock too. */
static bool finds_cycle_before_v5(struct search *search, const struct lock *lock)
{
    search->asks = true;
    if (search->state->version >= STATE_VERSION_DEADLOCKS)
        reach_owner(search, search->target); /* An owner with a second wait is no longer overtaken. */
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
        found = finds_cycle_before_v5(&search, lock);
    search_end(&search);
    return found;
}

bool lock_closes_cycle(const struct state *state, const struct lock *waiter)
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
