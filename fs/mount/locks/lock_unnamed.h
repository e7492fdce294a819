/* lock_unnamed.h - locks on open files that have no name yet (O_TMPFILE). Only processes of this mount can have such a
 * file open, so its locks are kept locally. They become ordinary replicated locks when the file gets its name. */
#ifndef PACT_LOCK_UNNAMED_H
#define PACT_LOCK_UNNAMED_H

#include "fs/mount/locks/lock.h"

/* Answers the request, now or when the lock is free. The handle is locked. */
void unnamed_lock(const struct handle *handle, fuse_req_t req, const struct op_lock *op);
/* Releases the locks that `op` names: a RANGE, or all of a HANDLE. */
void unnamed_unlock(struct locks *locks, const struct op_unlock *op);
/* Sets *found to a lock that conflicts with `op`. Returns false if there is none. */
bool unnamed_conflict(struct locks *locks, const struct op_lock *op, struct lock_info *found);
/* Names the file `ino` as handles_name does (handle.h), and passes its locks to the cluster. It runs in the client
 * thread. */
bool unnamed_name(struct locks *locks, fuse_ino_t ino, uint64_t id, struct data **last);
/* Returns whether there is such a lock, and sets *pid to the process that has asked for it. */
bool unnamed_any(struct locks *locks, pid_t *pid);
void unnamed_free(struct locks *locks); /* Call it after the mount has ended. */

#endif
