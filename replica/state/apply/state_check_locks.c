/* The part of state_check that looks at locks and their owners. */
#include "proto/base/memory.h"
#include "replica/state/apply/state_check.h"
#include "replica/state/lock.h"

static uint64_t list_sum(const struct hook *list)
{
    uint64_t sum = 0;
    for (const struct lock *lock = lock_first(list); lock != NULL; lock = lock_next(list, lock))
        sum += digest_lock(lock);
    return sum;
}

uint64_t digest_all_locks(const struct state *state)
{
    uint64_t sum = 0;
    for (const struct locked *locked = locked_from(state, 0); locked != NULL;
         locked = locked_from(state, locked->by_id.key + 1))
        sum += list_sum(&locked->holders) + list_sum(&locked->waiters);
    return sum;
}

static size_t siblings(const struct lock_owner *owner, const struct hook *list)
{
    size_t count = 0;
    for (const struct hook *hook = list->next; hook != list; hook = hook->next) {
        const struct lock *lock = lock_of_sibling(hook);
        bool right = (lock->granted_zxid == 0) == (list == &owner->waits) && lock->whose == owner &&
                     lock->session == owner->session && lock->owner == owner->number && lock->space == owner->space &&
                     owner->flocked == (lock->space == LOCK_FLOCK ? lock->locked->by_id.key : 0);
        if (!right)
            return 0;
        count++;
    }
    return count;
}

static const char *lock_owner_check(const struct state *state)
{
    const struct lock_table *locks = &state->locks;
    uint64_t count = 0, sessions = 0;
    for (size_t i = 0; i < locks->owner_count; i++) {
        const struct lock_owner *owner = locks->owners[i];
        size_t held = siblings(owner, &owner->held), waits = siblings(owner, &owner->waits);
        if (owner->at != i || held != owner->held_count || held + waits == 0)
            return "an owner's locks are not in order";
        count += held + waits;
    }
    for (const struct session *session = session_first(state); session != NULL; session = session_next(state, session))
        sessions += session->info.locks;
    const bool agree = count == sessions && count == locks->count && locks->by_owner.count == locks->owner_count;
    return agree ? NULL : "the owners' locks are miscounted";
}

static bool keeps_whom_it_should(const struct lock *holder)
{
    for (const struct hook *hook = holder->kept.next; hook != &holder->kept; hook = hook->next) {
        const struct lock *waiter = CONTAINER_OF(hook, struct lock, kept);
        if (waiter->granted_zxid != 0 || waiter->locked != holder->locked || !lock_conflicts(holder, waiter))
            return false;
    }
    return true;
}

static const char *check_list(const struct state *state, const struct locked *locked, const struct hook *list)
{
    const struct lock *last = NULL;
    for (const struct lock *lock = lock_first(list); lock != NULL; last = lock, lock = lock_next(list, lock)) {
        if (lock->locked != locked || (lock->granted_zxid == 0) != (list == &locked->waiters) ||
            (last != NULL && !lock_before(last, lock)))
            return "the locks of a znode are not in order";
        if (session_find(state, lock->session) == NULL || hook_alone(&lock->own))
            return "a lock's session is none";
        if (lock->granted_zxid != 0 && !keeps_whom_it_should(lock))
            return "a waiter is kept by a lock that is not in its way";
    }
    return NULL;
}

static size_t hooks(const struct hook *list)
{
    size_t count = 0;
    for (const struct hook *hook = list->next; hook != list; hook = hook->next)
        count++;
    return count;
}

static size_t exclusive_holders(const struct locked *locked)
{
    size_t count = 0;
    for (const struct lock *lock = lock_first(&locked->holders); lock != NULL; lock = lock_next(&locked->holders, lock))
        count += lock->exclusive;
    return count;
}

static const char *check_counts(const struct state *state, size_t locks)
{
    size_t held = 0, waits = 0;
    for (const struct session *session = session_first(state); session != NULL;
         session = session_next(state, session)) {
        size_t own_held = hooks(&session->held), own_waits = hooks(&session->waits);
        if (own_held + own_waits != session->info.locks)
            return "a session's locks are miscounted";
        held += own_held;
        waits += own_waits;
    }
    if (held + waits != locks)
        return "the locks are miscounted";
    return locks > 0 && state->version < STATE_VERSION_LOCKS ? "there are locks in a version without them" : NULL;
}

const char *lock_check_all(const struct state *state)
{
    size_t locks = 0;
    for (const struct locked *locked = locked_from(state, 0); locked != NULL;
         locked = locked_from(state, locked->by_id.key + 1)) {
        const char *wrong = check_list(state, locked, &locked->holders);
        if (wrong == NULL)
            wrong = check_list(state, locked, &locked->waiters);
        if (wrong != NULL)
            return wrong;
        if (locked->count == 0 || locked->count != hooks(&locked->holders) + hooks(&locked->waiters) ||
            locked->exclusive != exclusive_holders(locked))
            return "the locks of a znode are miscounted";
        if (!lock_holders_agree(locked))
            return "two locks are held that conflict";
        locks += locked->count;
    }
    const char *wrong = lock_owner_check(state);
    return wrong == NULL ? check_counts(state, locks) : wrong;
}
