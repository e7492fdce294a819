/* release.h - what other requests need of the code that ends handles. */
#ifndef PACT_RELEASE_H
#define PACT_RELEASE_H

#include "fs/mount/files/handle.h"

/* Notes whether the thread that writes through the locked handle has it as its standard error. This cannot wait until
 * the writer is killed, because a dying process has no descriptors to look at. */
void release_note_writer(struct handle *handle, pid_t tid);

/* Ends a handle that the kernel never saw, or that was lost with its worker. Commits nothing, and removes an unborn
 * file that nobody else is writing. Takes over the handle's lock and reference. */
void release_unseen(struct handle *handle);

/* The handlers of the kernel's requests, as ops.h describes them. */
void op_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void op_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

#endif
