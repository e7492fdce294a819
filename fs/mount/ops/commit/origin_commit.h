/* origin_commit.h - the first commit of a handle whose open no replica has confirmed (files/origin.h).
 *
 * The commit goes with a check of the open's path. If another host had removed, replaced or moved the file before the
 * open, the open is done again: the file of that name is found or created, and the handle and its commit move there.
 * Where that is not possible, the commit fails with ESTALE. The handle's commit is in flight all the while. */
#ifndef PACT_ORIGIN_COMMIT_H
#define PACT_ORIGIN_COMMIT_H

#include "fs/mount/ops/common/call.h"

/* Works like call_submit for the commit of call->handle, which has an origin. `ops` are an OP_WRITE and an OP_SET_ATTR,
 * whose mask may be 0. The function takes over the write's edits and `bytes`, which they point to. If the call only
 * probes, the write has no edits, and is sent only to publish a file that had to be created. */
void origin_commit(struct call *call, const struct request ops[2], struct edit *edits, void *bytes);

#endif
