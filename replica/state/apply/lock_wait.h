/* lock_wait.h - who waits for whom among the locks. replica/state/lock.h has the rules. */
#ifndef PACT_APPLY_LOCK_WAIT_H
#define PACT_APPLY_LOCK_WAIT_H

#include "replica/state/lock.h"

struct lock_cover;

/* Whom one owner waits for, kept from one question to the next. Begins as {0}; to be forgotten when a lock enters or
 * leaves, and at the end. */
struct lock_reach {
    const struct lock_owner *from; /* NULL: nothing is kept */
    bool *reached;                 /* by lock_owner.at */
};
void lock_reach_forget(struct lock_reach *reach);

/* What keeps a lock from being granted; NULL: nothing. `lock` waits already, or is not in the table: then it would come
 * last, and lock->locked may be NULL. */
const struct lock *lock_blocker(const struct state *state, const struct lock *lock);
/* Returns whether a holder is in the way of such a lock. Waiters do not count. */
bool lock_meets_holder(const struct lock *lock);
/* The same as lock_blocker of one that waits, again and again: it stays with the holder that was found to be in its
 * way, until that one leaves. */
bool lock_waits(const struct state *state, struct lock *waiter, struct lock_reach *reach,
                const struct lock_cover *cover);
/* Whether the owner would wait for itself, if this one, not in the table yet, waited. From version 5 on: for what is
 * held, each by the next, as Linux has it. No other circle lasts: one that goes through the queue has in it one who is
 * kept by an earlier waiter only, who waits for him; so he is not (lock_blocker). */
bool lock_deadlocks(const struct state *state, const struct lock *lock);
/* Whether a new lock closes any circle, through the queue too: then others wait no more for whom they waited, wherever.
 */
bool lock_closes_cycle(const struct state *state, const struct lock *waiter);

#endif
