/* resize.h - truncate(2), which sets a file's size without a handle.
 *
 * The call takes its place among the commits of the file's writers (file_admission.h). If it succeeds, it also cuts
 * what its process has staged. If it fails, all that is staged stays as it was. */
#ifndef PACT_RESIZE_H
#define PACT_RESIZE_H

#include "fs/mount/ops/common/by_path.h"

/* Works like by_path_submit, for a change whose first operation is left for this function to fill in. That operation
 * gives the data of inode `ino` a size of `size` bytes. */
void resize_submit(fuse_req_t req, fuse_ino_t ino, uint64_t size, struct node_change *change);

#endif
