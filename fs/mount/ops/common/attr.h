/* attr.h - attributes as the caller sees them: a process that writes a file sees what it has staged. */
#ifndef PACT_ATTR_H
#define PACT_ATTR_H

#include <sys/stat.h>

#include "fs/mount/base/mount.h"

/* Gets an inode's attributes for the caller: a writer sees the staged size, and a removed file keeps its last
 * attributes. The kernel may cache them for *keep_s seconds if it gets the reply before the tree changes (cache.h).
 * Pass NULL for keep_s if it must not cache them. */
int lookup_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr, double *keep_s);

/* Adds what is staged, as the caller sees it. Returns true if the result is not the committed state. */
bool attr_add_staged(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr);
/* Sets the size from `view` and takes over the reference to it. */
void attr_set_size(struct stat *attr, struct data *view);

#endif
