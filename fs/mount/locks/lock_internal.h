/* lock_internal.h - what the parts of the mount's locks share.
 *
 * Invariants:
 *  1. Each request for a lock is answered once, by whoever takes `req` out of its wait, under the mutex.
 *  2. A lock that was asked for and whose caller was told of a failure is given up as soon as it is known, and what its
 *     owner had of those bytes is put back.
 *  3. What a description may hold has a held_lock, from before the request is submitted until nothing is left.
 *  4. An unlock is tried again until the state machine has taken it or the session is over; and never for bytes
 *     of which the same owner was granted a new lock since.
 *  5. Nothing is submitted and nobody is answered under the mutex.
 *  6. What gives up a lock for one request is submitted before what its owner asks next, or not at all: it would take
 *     that away. Who asks, withdraws or tries again does so under `order`.
 *
 *  a wait    entered by                         req   left by
 *  asked     submitted                          yes   the result: held, refused: answered; LOCK_WAITS: queued
 *  queued    LOCK_WAITS                         yes   CHANGE_LOCK names it: answered
 *  kept      a signal, from either; EINTR       no    the same request again: as before, or answered if granted
 *                                                     meanwhile; LOCK_KEEP_MS over, its handle closed: withdrawn
 *  withdrawn                                    no    the end of its unlock, or a grant: what it got is given up */
#ifndef PACT_LOCKS_INTERNAL_H
#define PACT_LOCKS_INTERNAL_H

#include <pthread.h>
#include <uthash.h>

#include "fs/mount/locks/lock.h"
#include "replica/net/clock.h"

/* The processes to fence if a lock is lost, as keys of holder.h. */
struct lock_holders {
    uint64_t asker, opener; /* of the file: who holds it in a script that calls `flock 9` */
};

/* What an open description holds on its znode for one owner, or may hold once its waits are answered. */
struct held_lock {
    struct handle *handle; /* open: RELEASE takes its held_locks away first */
    enum lock_space space;
    uint64_t owner;
    struct lock_holders holders; /* while it is held, as of the last grant */
    bool granted;
    unsigned waits;      /* of this held_lock */
    uint64_t flushed_ms; /* when a descriptor of the handle was closed; 0: never */
    struct held_lock *prev, *next;
};

enum wait_progress {
    WAIT_NEW,
    WAIT_SUBMITTED, /* It is submitted, or about to be. */
    WAIT_TIMED_OUT, /* Its caller was told that the outcome is unknown; the result is still to come. */
};

/* Whether anybody still wants the lock. lock_withdraw.c has the transitions. */
enum wait_interest {
    WAIT_WANTED,
    WAIT_WITHDRAWN,         /* Nobody does: a grant is given up. */
    WAIT_SUPERSEDED,        /* Its owner has asked anew: a grant stays, as giving it up would undo the new request. */
    WAIT_CLOSED,            /* Its handle is closed: a grant is given up with all that the handle holds. */
    WAIT_CLOSED_SUPERSEDED, /* The same, and its owner has asked anew through another handle. */
};

struct wait {
    struct locks *locks;
    struct op_lock op;           /* without the command */
    struct held_lock *held_lock; /* NULL: its handle was closed */
    struct lock_holders holders; /* until it is held: then the held_lock has them */
    struct lock_info *before;    /* POSIX: what its owner held of the range before */
    size_t before_count;
    fuse_req_t req; /* NULL: nobody is to be answered now */
    uint64_t lock;  /* its name; 0: not known yet */
    uint64_t ticket;
    uint64_t until_ms; /* kept until then; 0: not kept */
    int code;          /* ended while nobody was to be answered: ERR_OK, it is held; LOCK_WAITS: it has not ended */
    enum wait_progress progress;
    enum wait_interest interest;
    bool interrupted; /* while a handler was at work on it */
    bool listed;
    unsigned refs; /* the list's, the request's, and that of a handler at work on it */
    struct wait *prev, *next;
};

/* A znode on which this mount holds locks or waits for some. */
struct lock_node {
    uint64_t id;
    struct held_lock *held_locks;
    struct wait *waits;
    UT_hash_handle hh;
};

struct release {
    struct locks *locks;
    struct op_unlock op;
    struct lock_info put_back; /* .lock: not an unlock, this is held anew, of the same range */
    struct wait *wait;         /* WAITER: what is given up; counted */
    uint64_t session;
    bool in_flight;
    fuse_req_t req; /* answered with `code`; may be NULL */
    int code;
    struct release *prev, *next;
};

struct locks {
    struct mount *mount;
    pthread_mutex_t order; /* of submissions; taken before the mutex */
    pthread_mutex_t mutex;
    pthread_cond_t moved;    /* something is kept or to be tried again */
    pthread_cond_t released; /* a handle that had held_locks */
    struct lock_node *nodes;
    struct release *releases; /* not done yet, in order */
    struct own_lock *unnamed; /* of files without a name: lock_unnamed.c */
    pthread_t thread;
    bool stopping;
};

/* --- lock_held.c: under the mutex --- */

struct lock_node *lock_node_find(struct locks *locks, uint64_t id);
struct lock_node *lock_node_get(struct locks *locks, uint64_t id); /* never NULL */
void lock_node_drop(struct locks *locks, struct lock_node *node);  /* if nothing is left of it; NULL is allowed */
/* These two return the head of a znode's list, or NULL if it has none. */
struct held_lock *held_locks_on(struct locks *locks, uint64_t id);
struct wait *waits_on(struct locks *locks, uint64_t id);
struct held_lock *held_lock_get(struct lock_node *node, struct handle *handle, const struct op_lock *op);
/* Registers the asker and the opener before a lock is requested. Returns NO_LOCKS if there are too many holders. */
int lock_holders_note(struct locks *locks, const struct handle *handle, pid_t asker, struct lock_holders *holders);
void lock_holders_drop(struct locks *locks, const struct lock_holders *holders); /* of what was never held */
void held_lock_grant(struct locks *locks, struct held_lock *held_lock,
                     struct lock_holders *holders);                    /* takes them over */
void held_lock_lose(struct locks *locks, struct held_lock *held_lock); /* NULL is allowed; the held_lock may be gone */
void held_lock_trim(struct locks *locks, struct held_lock *held_lock); /* frees it if neither granted nor asked for */
/* Updates the held_locks after a RANGE unlock was applied. It runs in the client thread. */
void held_locks_unlocked(struct locks *locks, const struct op_unlock *op);
bool held_locks_of(struct locks *locks, const struct handle *handle); /* whether it has any */
void held_locks_end(struct locks *locks, const struct handle *handle);
/* Notes that a descriptor of this handle was closed. */
void held_locks_flushed(struct locks *locks, const struct handle *handle);
/* Returns the time until which the RELEASE of another handle with a held_lock may be under way, or 0. */
uint64_t held_locks_closing_ms(struct locks *locks, const struct handle *handle);
/* Returns whether an owner holds or requests any lock on a znode. */
bool held_locks_owned(struct locks *locks, uint64_t id, enum lock_space space, uint64_t owner);

/* --- lock_wait.c --- */

/* Restores the previous worker's wait named `lock`, and keeps it until `until_ms` for its call to be sent again. The
 * caller holds the mutex. */
void wait_restore(struct locks *locks, struct handle *handle, const struct op_lock *op,
                  const struct lock_holders *holders, uint64_t lock, uint64_t until_ms);
/* Ends all waits with ESTALE. */
void waits_end(struct locks *locks);
/* The next three need the mutex. */
void wait_leave_held_lock(struct wait *wait); /* its handle is closed, or it is unlisted */
void wait_unlist(struct wait *wait);          /* it may be gone on return */
void wait_unref(struct wait *wait);

/* --- lock_before.c --- */

/* The next five need the mutex. before_look records what the owner holds of the range, unless the wait is granted
 * already. */
void before_look(struct wait *wait);
void before_free(struct wait *wait);
/* These update an owner's waits after it got or released a lock. They run in the client thread. */
void before_got(const struct wait *got);
void before_gave_up(struct locks *locks, const struct op_unlock *op);
/* Removes the range that the owner unlocks from what the wait would put back. */
void before_cut(struct wait *wait, const struct op_unlock *op);
/* Restores what the owner held before an unwanted lock was, or may have been, granted. The caller holds `order`. */
void before_put_back(struct wait *wait);

/* --- lock_withdraw.c --- */

/* The first releases a lock that was, or may have been, granted to a caller who was told of a failure. The second gives
 * up a place in the queue. The caller holds `order`. */
void wait_give_up_granted(struct wait *wait);
void wait_give_up_place(struct wait *wait);
/* The next four need the mutex. wait_lose_interest notes why nobody wants the lock any more, and stops keeping the
 * wait. */
enum wait_cause { CALLER_LEFT, OWNER_ASKED_ANEW, HANDLE_CLOSED, WAIT_CAUSES };
void wait_lose_interest(struct wait *wait, enum wait_cause cause);
/* Returns whether a lock that was, or may have been, granted must be released. */
bool wait_unwanted(const struct wait *wait);
/* Unlists a withdrawn wait that has left the queue, and releases one reference to it. */
void wait_is_gone(struct wait *wait);
/* Returns whether this unlock, if submitted now, would undo a lock request in flight. */
bool waits_undone(struct locks *locks, const struct op_unlock *op);
/* Gives up what is left of the owner's earlier requests, before `by` is submitted. The caller holds `order`. */
void waits_supersede(const struct wait *by);
/* Withdraws the kept waits whose time is up. Returns when the next is due, or UINT64_MAX if none is kept. */
uint64_t waits_run(struct locks *locks, uint64_t now_ms);
/* Withdraws the kept waits of a process that closes a descriptor: its POSIX waits, and a flock of this handle. Returns
 * whether there were any. */
bool waits_withdraw(struct locks *locks, const struct handle *handle, uint64_t owner);
/* Withdraws the waits of a closed handle and returns whether it had any. The caller holds the mutex. */
bool waits_close(struct locks *locks, const struct handle *handle);

/* --- lock_release.c --- */

/* Submits an unlock that must not be lost. For a WAITER unlock, `wait` is the withdrawn wait, which is unlisted
 * afterwards; otherwise it is NULL. `req` (or NULL) is answered with `code` when the unlock is done or is left for a
 * retry. */
void lock_give_up(struct locks *locks, const struct op_unlock *op, struct wait *wait, fuse_req_t req, int code);
/* Returns the request for a lock that the tree shows, without the command. */
struct op_lock lock_op_of(const struct lock_info *info);
/* Submits a lock that was held before, and retries it like an unlock. If another owner holds a conflicting lock by now,
 * the handle's locks count as lost (ESTALE). The caller holds `order`. */
void lock_put_back(struct locks *locks, const struct lock_info *part);
/* Retries the failed unlocks of one znode, or of all if `id` is 0. The caller holds `order`. */
void releases_run(struct locks *locks, uint64_t id);
/* The rest is called under the mutex. */
bool releases_wait(const struct locks *locks); /* whether something is to be tried again */
/* Removes the bytes of a lock that was just granted from older unlocks that await a retry. */
void releases_supersede(struct locks *locks, const struct op_lock *op);
/* Removes the ranges of pending unlocks from what the wait would put back: before_gave_up has not seen them yet. */
void releases_cut(struct locks *locks, struct wait *wait);
void releases_forget(struct locks *locks); /* those that are to be tried again: their session is lost */

#endif
