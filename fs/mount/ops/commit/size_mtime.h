/* size_mtime.h - changes of a file's size or modification time, which a later commit of staged writes would undo.
 *
 * Such a change takes its place among the commits of the file's writers (file_admission.h). If it succeeds, it applies
 * to the staged writes too. If it fails, all that is staged stays as it was. */
#ifndef PACT_SIZE_MTIME_H
#define PACT_SIZE_MTIME_H

#include "fs/mount/ops/common/by_path.h"

/* Adds an operation that gives the znode's data a size of `size` bytes. It must be the change's first. */
void size_mtime_add_size(struct node_change *change, uint64_t size);
/* Works like by_path_submit, for any change of the size and attributes of inode `ino`. */
void size_mtime_submit(fuse_req_t req, fuse_ino_t ino, struct node_change *change);

#endif
