/* buffered_attr.h - orders a change of a file's attributes or size with the file's buffered writes.
 *
 * The writer's own change joins its pending version, and costs no transaction, as with tar and cp -p. A change that
 * only takes access away goes ahead of the writes. Any other change follows their commit. */
#ifndef PACT_BUFFERED_ATTR_H
#define PACT_BUFFERED_ATTR_H

#include "fs/mount/ops/common/by_path.h"

/* Buffers a change that the caller is allowed to make. Returns false if the change must be submitted instead. */
bool buffered_attr_add(fuse_req_t req, fuse_ino_t ino, const struct op_set_attr *set);
/* Works like by_path_submit for a change of the size and attributes of inode `ino`. */
void buffered_attr_submit(fuse_req_t req, fuse_ino_t ino, struct node_change *change);

#endif
