/* lock.h - the table of locks: who holds, who waits. Internal to replica/state.
 *
 * Invariants
 *  1. The locks of a znode hang on one `locked`, which is there as long as it has any; the znode itself may be gone.
 *  2. Holders do not conflict with each other, and those of one owner do not overlap. They are in the order of their
 *     grants: granted_zxid, name, start. Waiters are in the order of their requests: name. Both orders follow from the
 *     locks, so that a sum of hashes can be the digest.
 *  3. A lock is in its session's list, `held` or `waits`; a session that ends takes its locks along.
 *  4. Nothing of a lock is changed while it is in the table: it leaves, and enters again. lock_leave and lock_enter
 * keep the digest, the counts, and what snapshot cursors need.
 *  5. What is granted is looked for on every znode that an entry touched, before the entry is done.
 *  6. Whoever has a lock in the table, and nobody else, has a `lock_owner`, with all of them.
 *
 * The session, the space and the owner's number together are the owner: a process, whatever it locks, but for flock an
 * open description of one znode. A waits for B if a lock of B, held or asked for earlier, conflicts with one that A
 * waits for, or if A waits for another who waits for B; but (from state version 4) not for what B asked for if that is
 * all that B waits for, and waits for what A holds of the znode. A request is granted if no holder conflicts with it
 * and no earlier waiter either, but for those that wait for the owner itself. */
#ifndef PACT_LOCK_H
#define PACT_LOCK_H

#include "proto/base/memory.h"
#include "replica/state/internal.h"

struct lock {
    struct hook order;   /* among its znode's holders or waiters */
    struct hook kept;    /* of a holder: the waiters that are known to wait for it; of a waiter: its place there */
    uint64_t start, end; /* both included */
    uint64_t session, owner, handle;
    struct locked *locked;
    uint64_t name;            /* the zxid of the entry that asked for it */
    uint64_t granted_zxid;    /* 0: it waits */
    int64_t since_ns;         /* as lock_info.since_ns */
    struct lock_owner *whose; /* while it is in the table */
    struct hook sibling;      /* in its owner's list */
    struct hook own;          /* in its session's list; alone while a snapshot is loaded */
    struct blob *command;
    uint32_t pid;
    enum lock_space space;
    bool exclusive;
};

/* The locks of one znode. */
struct locked {
    struct branch by_id;
    struct hook holders, waiters;
    size_t count;     /* of both */
    size_t exclusive; /* of the holders: without any, nobody is in the way of a shared lock */
    uint64_t changed_zxid;
};

struct lock_owner {
    struct link by_owner;
    struct hook held, waits; /* its locks, in no order */
    size_t held_count;
    uint64_t session, number; /* the same three as in a lock … */
    enum lock_space space;
    uint64_t flocked; /* … and of a flock its znode; else 0 */
    size_t at;        /* in lock_table.owners */
};

/* --- lock.c: the table --- */

struct locked *locked_find(const struct state *state, uint64_t id); /* NULL: it has no locks */
struct locked *locked_need(struct state *state, uint64_t id);       /* made if there is none */
void locked_trim(struct state *state, struct locked *locked);       /* frees one without locks */
struct locked *locked_from(const struct state *state, uint64_t id); /* the next in order of id, from this id on */
struct lock *lock_of_own(const struct hook *own);

static inline struct lock *lock_at(const struct hook *list, const struct hook *order)
{
    return order == list ? NULL : CONTAINER_OF(order, struct lock, order);
}

/* Of holders or waiters, in order; NULL at the end. */
static inline struct lock *lock_first(const struct hook *list)
{
    return lock_at(list, list->next);
}

static inline struct lock *lock_next(const struct hook *list, const struct lock *lock)
{
    return lock_at(list, lock->order.next);
}

/* Puts a lock among the holders or the waiters, by its granted_zxid, of lock->locked; takes it from there. */
void lock_enter(struct state *state, struct lock *lock);
void lock_leave(struct state *state, struct lock *lock);
void lock_free(struct lock *lock); /* which has left */
void lock_free_all(struct state *state);

bool lock_before(const struct lock *lock, const struct lock *other); /* in the order of holders and of waiters */
bool lock_same_owner(const struct lock *lock, const struct lock *other);

static inline bool lock_overlaps(const struct lock *lock, const struct lock *other)
{
    return lock->start <= other->end && other->start <= lock->end;
}

/* Of one znode. */
static inline bool lock_conflicts(const struct lock *lock, const struct lock *other)
{
    return lock->space == other->space && (lock->exclusive || other->exclusive) && lock_overlaps(lock, other) &&
           !lock_same_owner(lock, other);
}

/* For the loader: puts one that was read at the end of its list, if it is after all others; and, once all sessions are
 * there, into everything else. False: it cannot be so. */
bool lock_append(struct state *state, struct lock *lock, uint64_t id);
bool lock_adopt_all(struct state *state);
bool lock_holders_agree(const struct locked *locked); /* No two of its holders conflict. */

/* --- lock_owner.c: who has which locks --- */

void lock_owner_init(struct lock_table *locks);
void lock_owner_add(struct lock_table *locks, struct lock *lock); /* as it enters the table */
void lock_owner_remove(struct lock_table *locks, struct lock *lock);
void lock_owner_free_all(struct lock_table *locks);
/* Whose this lock is, which need not be in the table; NULL: the owner has none there. */
struct lock_owner *lock_owner_find(const struct state *state, const struct lock *lock);
struct lock *lock_of_sibling(const struct hook *sibling);

/* What an owner (NULL: nobody) holds of one znode, in no order. The lock told last may leave the table once the next
 * one has been asked for. */
struct held_walk {
    const struct lock_owner *owner;
    const struct hook *list, *next;
    const struct locked *locked;
};
struct held_walk held_walk(const struct lock_owner *owner, const struct locked *locked);
struct lock *held_next(struct held_walk *walk); /* NULL at the end */

#endif
