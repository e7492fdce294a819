/* closing.h - parks the calls that must follow a RELEASE which is probably under way.
 *
 * The kernel sends a RELEASE after close(2) has returned, and the RELEASE may have to commit. A later call must see its
 * result. Such a call occupies no thread, and goes on in the thread of writeback.h. */
#ifndef PACT_CLOSING_H
#define PACT_CLOSING_H

#include "fs/mount/ops/common/call.h"

/* Returns a new call if the request has to wait for the RELEASE of this inode, or of any inode if `ino` is 0. Otherwise
 * it returns NULL. The caller fills in what `again` needs, and passes the call to closing_await. */
struct call *closing_call(fuse_req_t req, fuse_ino_t ino, void (*again)(struct call *call));
/* Does the same for the RELEASE of another handle that has a lock on the file. The call refers to the handle. */
struct call *closing_call_of_lock(fuse_req_t req, struct handle *handle, void (*again)(struct call *call));
/* Takes over the call. Later closes do not extend its wait, because children close inherited descriptors again and
 * again. */
void closing_await(struct call *call);

#endif
