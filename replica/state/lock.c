/* lock.c - the table of locks: see lock.h. */
#include "replica/state/lock.h"

#include <stdlib.h>

#include "proto/base/memory.h"

static struct locked *locked_of(struct branch *by_id)
{
    return by_id == NULL ? NULL : CONTAINER_OF(by_id, struct locked, by_id);
}

struct locked *locked_find(const struct state *state, uint64_t id)
{
    return locked_of(treap_find(&state->locks.by_id, id));
}

struct locked *locked_from(const struct state *state, uint64_t id)
{
    return locked_of(treap_from(&state->locks.by_id, id));
}

struct locked *locked_need(struct state *state, uint64_t id)
{
    struct locked *locked = locked_find(state, id);
    if (locked != NULL)
        return locked;
    locked = mem_new(sizeof *locked);
    locked->by_id.key = id;
    locked->changed_zxid = state->zxid;
    hook_init(&locked->holders);
    hook_init(&locked->waiters);
    treap_insert(&state->locks.by_id, &locked->by_id);
    return locked;
}

void locked_trim(struct state *state, struct locked *locked)
{
    if (locked->count > 0)
        return;
    treap_remove(&state->locks.by_id, &locked->by_id);
    free(locked);
}

struct lock *lock_of_own(const struct hook *own)
{
    return CONTAINER_OF(own, struct lock, own);
}

/* --- what holds between two --- */

bool lock_before(const struct lock *lock, const struct lock *other)
{
    if (lock->granted_zxid != other->granted_zxid)
        return lock->granted_zxid < other->granted_zxid;
    if (lock->name != other->name)
        return lock->name < other->name;
    return lock->start < other->start;
}

bool lock_same_owner(const struct lock *lock, const struct lock *other)
{
    return lock->session == other->session && lock->space == other->space && lock->owner == other->owner &&
           (lock->space == LOCK_POSIX || lock->locked == other->locked);
}

/* --- in and out --- */

static struct hook *list_of(const struct lock *lock)
{
    return lock->granted_zxid == 0 ? &lock->locked->waiters : &lock->locked->holders;
}

static void count_lock(const struct lock *lock, int change)
{
    lock->locked->count += (size_t)change;
    if (lock->exclusive && lock->granted_zxid != 0)
        lock->locked->exclusive += (size_t)change;
}

/* Into whatever follows from the locks of the znodes. */
static void index_lock(struct state *state, struct lock *lock, struct session *session)
{
    hook_insert(&lock->own, lock->granted_zxid == 0 ? &session->waits : &session->held);
    session->info.locks++;
    session->account->locks++;
    hook_init(&lock->kept);
    lock_owner_add(&state->locks, lock);
    state->locks.sum += digest_lock(lock);
}

static void before_change(struct state *state, struct locked *locked)
{
    snapshot_save_locks(state, locked);
    locked->changed_zxid = state->zxid;
}

void lock_enter(struct state *state, struct lock *lock)
{
    struct hook *list = list_of(lock), *before = list;
    before_change(state, lock->locked);
    while (before->prev != list && lock_before(lock, lock_at(list, before->prev)))
        before = before->prev;
    hook_insert(&lock->order, before);
    count_lock(lock, 1);
    index_lock(state, lock, session_find(state, lock->session));
    if (state->touches != NULL)
        touches_note_lock(state, lock, true);
}

void lock_leave(struct state *state, struct lock *lock)
{
    before_change(state, lock->locked);
    if (state->touches != NULL)
        touches_note_lock(state, lock, false);
    state->locks.sum -= digest_lock(lock);
    lock_owner_remove(&state->locks, lock);
    struct session *session = session_find(state, lock->session);
    session->info.locks--;
    session->account->locks--;
    count_lock(lock, -1);
    while (lock->granted_zxid != 0 && !hook_alone(&lock->kept))
        hook_remove(lock->kept.next);
    hook_remove(&lock->kept);
    hook_remove(&lock->own);
    hook_remove(&lock->order);
}

void lock_free(struct lock *lock)
{
    blob_unref(lock->command);
    free(lock);
}

static void free_list(struct hook *list)
{
    for (struct lock *lock = lock_first(list), *next; lock != NULL; lock = next) {
        next = lock_next(list, lock);
        lock_free(lock);
    }
}

void lock_free_all(struct state *state)
{
    for (struct locked *locked; (locked = locked_from(state, 0)) != NULL;) {
        free_list(&locked->holders);
        free_list(&locked->waiters);
        treap_remove(&state->locks.by_id, &locked->by_id);
        free(locked);
    }
    lock_owner_free_all(&state->locks);
}

/* --- from a snapshot --- */

bool lock_append(struct state *state, struct lock *lock, uint64_t id)
{
    lock->locked = locked_need(state, id);
    struct hook *list = list_of(lock);
    const struct lock *last = lock_at(list, list->prev);
    bool after = last == NULL || lock_before(last, lock);
    hook_insert(&lock->order, list);
    count_lock(lock, 1);
    return after;
}

static bool adopt(struct state *state, struct hook *list)
{
    for (struct lock *lock = lock_first(list); lock != NULL; lock = lock_next(list, lock)) {
        struct session *session = session_find(state, lock->session);
        if (session == NULL)
            return false;
        index_lock(state, lock, session);
    }
    return true;
}

/* Whether a holder gets along with all others of its znode. */
static bool holder_agrees(const struct locked *locked, const struct lock *lock)
{
    struct held_walk walk = held_walk(lock->whose, locked);
    for (const struct lock *other; (other = held_next(&walk)) != NULL;)
        if (other != lock && lock_overlaps(other, lock))
            return false;
    for (const struct lock *other = lock->exclusive ? lock_first(&locked->holders) : NULL; other != NULL;
         other = lock_next(&locked->holders, other))
        if (lock_conflicts(other, lock))
            return false;
    return true;
}

bool lock_holders_agree(const struct locked *locked)
{
    for (const struct lock *lock = lock_first(&locked->holders); lock != NULL; lock = lock_next(&locked->holders, lock))
        if (!holder_agrees(locked, lock))
            return false;
    return true;
}

bool lock_adopt_all(struct state *state)
{
    for (struct locked *locked = locked_from(state, 0); locked != NULL;
         locked = locked_from(state, locked->by_id.key + 1))
        if (!adopt(state, &locked->holders) || !adopt(state, &locked->waiters) || !lock_holders_agree(locked))
            return false;
    return true;
}
