/* unnamed.h - files without a name: open(O_TMPFILE), and linkat(2), which gives them one. */
#ifndef PACT_UNNAMED_OPS_H
#define PACT_UNNAMED_OPS_H

#include "fs/mount/base/mount.h"

/* Creates a file that nobody else sees and that ends with its last descriptor. */
void unnamed_create(fuse_req_t req, fuse_ino_t parent, mode_t mode, const struct fuse_file_info *fi);
/* Turns the whole unnamed file into a znode in one transaction. */
void unnamed_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name);

#endif
