/* ghost_route.h - sends the requests of ghosts (fs/mount/events/ghost.h) to their own handlers, which change nothing.
 */
#ifndef PACT_GHOST_ROUTE_H
#define PACT_GHOST_ROUTE_H

#include "fs/mount/view/mount.h"

/* Returns the handlers of `operations`, with a look at who asks in front. `operations` outlives the mount. */
struct fuse_lowlevel_ops ghost_route(const struct fuse_lowlevel_ops *operations);

#endif
