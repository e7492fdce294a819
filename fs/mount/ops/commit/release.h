/* release.h - what other requests need of the code that ends handles. */
#ifndef PACT_RELEASE_H
#define PACT_RELEASE_H

#include "fs/mount/files/handle.h"

/* Ends a handle that the kernel never saw, or that was lost with its worker. Commits nothing, and removes an unborn
 * file that nobody else is writing. Takes over the handle's lock and reference. */
void release_unseen(struct handle *handle);

/* The handlers of the kernel's requests, as ops.h describes them. */
void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

#endif
