/* past_ops.h - handles the kernel's requests below .pact/at. They are answered from a past (fs/mount/past/past.h),
 * never from the current tree. */
#ifndef PACT_PAST_OPS_H
#define PACT_PAST_OPS_H

#include "fs/mount/base/mount.h"

/* Returns `living` wrapped so that requests on a past are answered here. `living` outlives the mount. */
struct fuse_lowlevel_ops past_route(const struct fuse_lowlevel_ops *living);

#endif
