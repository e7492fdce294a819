/* version_read.h - the requests that need a version's content (fs/mount/versions/versions.h). Each function replies,
 * now or from the client thread. A version that is gone, or whose content is lost, gets ESTALE. */
#ifndef PACT_VERSION_READ_H
#define PACT_VERSION_READ_H

#include "fs/mount/base/mount.h"

/* The kernel asks for the attributes before it opens or reads a version that is not fixed. */
void version_getattr(fuse_req_t req, fuse_ino_t ino);
void version_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset);
void version_readlink(fuse_req_t req, fuse_ino_t ino);

#endif
