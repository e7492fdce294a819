/* inflow_route.h - the first table of handlers, which passes each request to inflow_admit. libfuse does not say which
 * of the kernel's requests a fuse_req_t stands for, but calls its handler in the thread that has read the request. */
#ifndef PACT_INFLOW_ROUTE_H
#define PACT_INFLOW_ROUTE_H

#include "fs/mount/base/mount.h"

/* Returns `operations` with its handlers wrapped. `operations` outlives the mount. */
struct fuse_lowlevel_ops inflow_route(const struct fuse_lowlevel_ops *operations);

#endif
