/* turn.h - makes the writers of a directory wait while its events are behind. base/turns.h has the reasons. */
#ifndef PACT_TURN_H
#define PACT_TURN_H

#include "fs/mount/ops/common/call.h"

/* Call this for each change of a name, while the kernel has locked the directory. */
void turn_note_writer(fuse_req_t req, uint64_t directory);
/* Call this for a request that the kernel sends on a path's way into a directory. Returns NULL if the request can go
 * on. Otherwise the caller completes the call, except for `stat`, `awaited`, `finish_value` and `until_ms`, and gives
 * it to turn_await.
 */
struct call *turn_call(fuse_req_t req, uint64_t directory, void (*again)(struct call *call));
/* Does the same for a transaction. It takes no lock, but many of them could commit faster than events are raised. */
struct call *turn_call_of_txn(fuse_req_t req, uint64_t directory, void (*again)(struct call *call));
/* Takes over the call, and runs its `again` after at most LIMIT_TURN_WAIT_MS. */
void turn_await(struct call *call);

#endif
