/* lock.h - advisory locks through the mount: flock, fcntl and open file description locks are the cluster's.
 *
 * Locks are replicated state (replica/state, OP_LOCK): whoever asks submits an entry, a waiter is granted within the
 * entry that releases, and this mount learns it by applying that. Here is what ties them to the kernel: who waits for a
 * reply, what open descriptions may hold, and releases that must not be lost.
 *
 * Owners: the kernel's numbers are used again at once, so a flock belongs to the handle (fh), a POSIX lock to (session,
 * znode, the kernel's lock_owner); RELEASE gives up all that was acquired through a handle, open file description locks
 * too, whose owner the kernel does not name at close. */
#ifndef PACT_LOCKS_H
#define PACT_LOCKS_H

#include "fs/mount/files/handle.h"
#include "fs/mount/view/mount.h"

/* A signal ends a wait at once, but SA_RESTART sends it again: so long its place in the queue is kept. */
enum { LOCK_KEEP_MS = 100 };
/* The kernel does not wait for the RELEASE of a close, and the threads that take requests overtake each other: whoever
 * would not wait for a lock waits so long for a RELEASE that may be under way. */
enum { LOCK_RELEASE_MS = 20 };

struct locks;

/* Starts its thread. NULL: no memory, or no thread. */
struct locks *locks_new(struct mount *mount);
void locks_stop(struct locks *locks); /* ends its thread; nothing is tried again */
/* After the client has ended; who still waits gets ESTALE. NULL is allowed. */
void locks_free(struct locks *locks);

/* What is held and waited for in the session when a worker takes it over: after handles_restore. Waits are kept until
 * the kernel sends their calls again; what no description holds any more is given up. */
void locks_restore(struct locks *locks);

/* --- what the client tells, in its thread --- */

void locks_changed(struct locks *locks, const struct changes *changes); /* grants */
void locks_resynced(struct locks *locks);                               /* the tree was replaced by a snapshot */
/* The session is lost, and every lock with it: waiters get ESTALE, handles that held something are marked
 * (handle.lock_lost). */
void locks_expired(struct locks *locks);

/* --- locking --- */

/* Takes a request for a lock to its end. `op` is checked, its command borrowed; `session`: when it was checked. */
void lock_ask(struct handle *handle, fuse_req_t req, const struct op_lock *op, uint64_t session);
/* Waits for a RELEASE that may be under way of another handle that holds a lock on the same file: LOCK_RELEASE_MS. */
void locks_wait_for_release(struct locks *locks, const struct handle *handle);
/* Whether the owner that an unlock names holds anything on its znode, or asks for it. */
bool locks_hold(struct locks *locks, const struct op_unlock *op);
/* What gives up a lock that was granted. */
struct op_unlock lock_unlock_of(const struct op_lock *op);

/* --- unlocking --- */

/* Replies with `code` once that is done; success also if it is only remembered, for lack of a quorum. */
void locks_unlock(struct locks *locks, const struct op_unlock *op, fuse_req_t req, int code);

/* Gives up the POSIX locks that a process's file table has on a znode, at the close of any of its descriptors; replies
 * with `code`, once that is done. */
void locks_flush(const struct handle *handle, uint64_t owner, fuse_req_t req, int code);
/* All that was acquired through a handle, or is waited for; at RELEASE. */
void locks_release(struct locks *locks, const struct handle *handle);

#endif
