/* announce.h - makes each call by which a name appears, moves or goes wait for its caller's buffered writes. Other
 * hosts take such a change for a sign that the data is there: it may release a lock, or publish a file. */
#ifndef PACT_ANNOUNCE_H
#define PACT_ANNOUNCE_H

#include "fs/mount/ops/common/call.h"

/* Returns `operations` with those handlers wrapped. `operations` outlives the mount. */
struct fuse_lowlevel_ops announce_route(const struct fuse_lowlevel_ops *operations);

/* Lets the call wait for the writes that the next holder of a lock must see. The caller holds the lock of the files,
 * and commits_await follows. */
void announce_release(struct written *written, struct call *call);
/* Runs the call's `finish` once those writes and the stores of stores.h are committed, or have failed. Takes over the
 * call, and the handle's lock and reference. */
void announce_unlock(struct call *call, struct handle *handle);

#endif
