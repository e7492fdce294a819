/* closing.h - parks the calls that must follow a RELEASE which is probably under way.
 *
 * The kernel sends a RELEASE after close(2) has returned, and the RELEASE may have to commit. A later call must see its
 * result. */
#ifndef PACT_CLOSING_H
#define PACT_CLOSING_H

#include "fs/mount/ops/common/call.h"

/* Returns whether a request has to wait for the RELEASE of this inode, or of any inode if `ino` is 0. */
bool closing_is_due(const struct mount *mount, fuse_ino_t ino);
/* Parks the call until that RELEASE. Later closes do not extend the wait, because children close inherited descriptors
 * again and again. If the mount stops, the call's `finish` gets ERR_SESSION_EXPIRED. */
void closing_await(struct call *call, fuse_ino_t ino);
/* Does the same until files_is_deleting is false for the inode, but for at most QUEUE_WAIT_MS. */
void closing_await_removal(struct call *call, fuse_ino_t ino);

/* These do the same for the RELEASE of another handle that has a lock on the file. The call has the handle. */
bool closing_is_due_for_lock(const struct handle *handle);
void closing_await_lock(struct call *call);

#endif
