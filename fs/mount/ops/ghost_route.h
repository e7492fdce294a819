/* ghost_route.h - sends the requests of ghosts (fs/mount/events/ghost.h) to their own handlers, which change nothing.
 */
#ifndef PACT_GHOST_ROUTE_H
#define PACT_GHOST_ROUTE_H

#include "fs/mount/base/mount.h"

/* Returns `operations` wrapped in a check for whether the caller is a ghost. `operations` outlives the mount. */
struct fuse_lowlevel_ops ghost_route(const struct fuse_lowlevel_ops *operations);

#endif
