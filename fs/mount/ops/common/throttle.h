/* throttle.h - makes the writers of a directory wait while its events are behind. base/crowds.h has the reasons. */
#ifndef PACT_THROTTLE_H
#define PACT_THROTTLE_H

#include "fs/mount/ops/common/call.h"

/* Call this for each change of a name, while the kernel has locked the directory. */
void throttle_note_writer(fuse_req_t req, uint64_t directory);
/* Call this once for a request that the kernel sends on a path's way into a directory. Returns whether the request has
 * to wait. */
bool throttle_is_due(fuse_req_t req, uint64_t directory);
/* Does the same for a transaction. It takes no lock, but many of them could commit faster than events are raised. */
bool throttle_is_due_for_txn(struct mount *mount, uint64_t directory);
/* Parks the call for at most LIMIT_THROTTLE_MS, until the directory's present events are raised or only `jobs_left`
 * events wait there. The call's `finish` always gets ERR_OK. */
void throttle_await(struct call *call, uint64_t directory, size_t jobs_left);

#endif
