/* version_ops.h - the handlers of a mount with -o versions (fs/mount/versions/versions.h). */
#ifndef PACT_VERSION_OPS_H
#define PACT_VERSION_OPS_H

#include "fs/mount/base/mount.h"

/* Returns `operations` wrapped in the handlers for versions. `operations` outlives the mount. */
struct fuse_lowlevel_ops version_route(const struct fuse_lowlevel_ops *operations);

#endif
