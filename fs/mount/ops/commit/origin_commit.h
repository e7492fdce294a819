/* origin_commit.h - the first commit of a handle whose open no replica has confirmed (files/origin.h).
 *
 * The commit goes with a check of the open's path. If another host had removed, replaced or moved the file before the
 * open, the open is done again: the file of that name is found or created, and the handle and its commit move there.
 * Where that is not possible, or the origin is fixed, the commit fails with ESTALE. The handle's commit is in flight
 * all the while. */
#ifndef PACT_ORIGIN_COMMIT_H
#define PACT_ORIGIN_COMMIT_H

#include "fs/mount/buffer/request.h"
#include "fs/mount/ops/common/call.h"

/* Works like call_submit for the commit of call->handle, which has an origin, and takes over what *ops owns. call->copy
 * is the written_commit. If the commit only `probes`, its write is sent only to publish a file that had to be created.
 * A commit cannot move unless the handle is `alone` in it. */
void origin_commit(struct call *call, const struct commit_ops *ops, bool probes, bool alone);

#endif
