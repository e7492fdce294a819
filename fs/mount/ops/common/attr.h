/* attr.h - attributes as the caller sees them: with the buffered writes that it sees, or as the version that its
 * descriptor keeps.
 *
 * The kernel has one size for an inode. It takes that size from each reply, and cuts its pages and all copies from them
 * to that size. So a reply whose size no program sees has the size that the pages need (written_kernel_size). */
#ifndef PACT_ATTR_H
#define PACT_ATTR_H

#include <sys/stat.h>

#include "fs/mount/base/mount.h"

struct handle;
struct visit;

/* Gets an inode's attributes for a reply whose size no program sees. A removed file keeps its last attributes. The
 * kernel may cache them for *keep_s seconds if it gets the reply before the tree changes (cache.h). Pass NULL for
 * keep_s if it must not cache them. */
int lookup_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr, double *keep_s);
/* Adds to such attributes what open files change. Returns true if the result is not the committed state. */
bool attr_add_staged(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr);
/* Works like lookup_attr for a GETATTR, whose caller gets the size. `seeks` is the locked handle of an lseek(2), or
 * NULL. Returns ERR_BUSY if the visit has to wait. */
int attr_for_caller(fuse_req_t req, fuse_ino_t ino, struct handle *seeks, struct visit *visit, struct stat *attr,
                    double *keep_s);

#endif
