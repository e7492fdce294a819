/* txn_file.h - the descriptors of .pact/txn. A write only collects text, and the next read commits that text. So a
 * writer that ends early commits nothing. */
#ifndef PACT_TXN_FILE_H
#define PACT_TXN_FILE_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

/* Returns `operations` with the handlers of open files wrapped. `operations` outlives the mount. */
struct fuse_lowlevel_ops txn_route(const struct fuse_lowlevel_ops *operations);

/* Returns whether a read waits for its transaction. */
bool txn_files_run(void);
/* These two carry the open descriptors across a reload. No transaction may be running. */
void txn_files_export(struct checkpoint *checkpoint);
void txn_files_import(struct checkpoint *checkpoint);

#endif
