/* past_ops.h - the kernel's requests on what .pact/at shows: answered from pasts (fs/mount/past/past.h), never from the
 * tree as it is. */
#ifndef PACT_PAST_OPS_H
#define PACT_PAST_OPS_H

#include "fs/mount/view/mount.h"

/* Returns `living` wrapped so that requests on a past are answered here. `living` outlives the mount. */
struct fuse_lowlevel_ops past_route(const struct fuse_lowlevel_ops *living);

#endif
