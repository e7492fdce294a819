/* Asserts the invariants of lock_internal.h. */
#include <assert.h>

#include "fs/mount/locks/lock_internal.h"

static void check_wait(const struct lock_node *node, const struct wait *wait)
{
    const struct held_lock *held = wait->held_lock;
    const bool is_closed = wait->interest == WAIT_CLOSED || wait->interest == WAIT_CLOSED_SUPERSEDED;
    assert(wait->listed && wait->refs && wait->op.id == node->id); /* 7 */
    assert(is_closed == !held);                                    /* 9 */
    assert(!held || (held->space == wait->op.space && held->owner == wait->op.owner));
    assert(!wait->until_ms || (wait->interest == WAIT_WANTED && !wait->req)); /* 10 */
    assert(!wait->req || wait->code == ERR_LOCK_WAITS);
}

static void check_lock_node(const struct lock_node *node)
{
    size_t counted = 0, listed = 0;
    assert(node->held_locks || node->waits); /* 7 */
    for (const struct held_lock *held = node->held_locks; held; held = held->next) {
        assert(held->granted || held->waits); /* 8 */
        assert(held->granted || (!held->holders.asker && !held->holders.opener));
        counted += held->waits;
    }
    for (const struct wait *wait = node->waits; wait; wait = wait->next) {
        check_wait(node, wait);
        listed += wait->held_lock != NULL;
    }
    assert(counted == listed); /* 8 */
}

void locks_check(const struct locks *locks)
{
    for (const struct lock_node *node = locks->nodes; node; node = node->hh.next)
        check_lock_node(node);
    for (const struct release *release = locks->releases; release; release = release->next) {
        assert(release->in_flight || !release->req); /* 11 */
        assert(!release->wait || (release->op.scope == UNLOCK_WAITER && release->wait->interest != WAIT_WANTED));
    }
}

void locks_leave(struct locks *locks)
{
    if (PACT_CHECKS)
        locks_check(locks);
    mutex_unlock(&locks->mutex);
}
