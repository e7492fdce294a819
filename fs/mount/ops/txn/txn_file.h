/* txn_file.h - the descriptors of .pact/txn. A write only collects text, and the next read commits that text. So a
 * writer that ends early commits nothing. */
#ifndef PACT_TXN_FILE_H
#define PACT_TXN_FILE_H

#include "fs/mount/base/mount.h"

/* Returns `operations` with the handlers of open files wrapped. `operations` outlives the mount. */
struct fuse_lowlevel_ops txn_route(const struct fuse_lowlevel_ops *operations);

#endif
