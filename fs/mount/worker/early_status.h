/* early_status.h - .pact/session and .pact/metrics of a mount that has no tree yet (early.h).
 *
 * The root's id is still unknown, so these inodes have the numbers of control files of the directory 0. The texts are
 * constant, and an open needs no handle. Any later worker can therefore serve a descriptor that is still open. */
#ifndef PACT_EARLY_STATUS_H
#define PACT_EARLY_STATUS_H

#include <linux/fuse.h>

#include "fs/mount/base/mount.h"

/* Returns whether the request is a LOOKUP of .pact or of one of the two files. */
bool early_status_is_named(const struct fuse_in_header *in);
/* Returns whether it has answered a request of a mount without a tree. */
bool early_status_look_up(int device, const struct fuse_in_header *in);
/* Call it for each request, at any time. Returns whether the request is done. */
bool early_status_serve(const struct mount *mount, int device, struct fuse_in_header *in);
/* Once the mount has its tree, directs a request for the early .pact to the real one. */
void early_status_redirect(const struct mount *mount, struct fuse_in_header *in);

#endif
