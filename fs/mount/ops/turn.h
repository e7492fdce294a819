/* turn.h - the lock on ENTRY/.pact/turn, which is granted when no name is ahead of the entry (proto/base/sequence.h).
 *
 * The replicas know nothing of this lock, because the entry itself keeps others out. The first call hands the entry
 * over to the descriptor (processes/owner_keep.h). A grant changes no state, so a call that is interrupted, reloaded or
 * sent again simply begins anew.
 *
 * A view shows commits in order. So a view with the entry has all earlier entries that still exist, and a view without
 * an earlier entry has all that its holder committed. */
#ifndef PACT_TURN_H
#define PACT_TURN_H

#include <fcntl.h>

#include "fs/mount/files/handle.h"

/* Returns whether a request of fcntl(2) locks or unlocks the turn. A turn has no ranges, and a child does not inherit
 * such a lock. So the request must cover the whole file, and come from the opener. The handle is locked. */
bool turn_accepts_fcntl(const struct handle *handle, fuse_req_t req, uint64_t lock_owner, const struct flock *lock);
/* These answer the request, now or later, and take over the handle's lock and reference. `operation` is that of
 * flock(2). turn_fcntl is for the requests that pass turn_accepts_fcntl. */
void turn_flock(struct handle *handle, fuse_req_t req, int operation);
void turn_fcntl(struct handle *handle, fuse_req_t req, uint64_t lock_owner, int operation);

#endif
