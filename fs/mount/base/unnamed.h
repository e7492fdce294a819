/* unnamed.h - files that were opened with O_TMPFILE and have no name yet. Only this mount knows them. Their inode
 * numbers have the third bit from the top set, so they differ from the id of any znode. */
#ifndef PACT_UNNAMED_H
#define PACT_UNNAMED_H

#include "fs/mount/base/handover.h"
#include "fs/mount/base/mount.h"

/* The kernel passes this as the name when it opens such a file. */
#define UNNAMED_NAME "/"

bool unnamed_is(fuse_ino_t ino);
fuse_ino_t unnamed_new(struct handover *handover); /* Returns a number that no worker has used. */

#endif
