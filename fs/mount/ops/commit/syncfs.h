/* syncfs.h - commits all buffered writes of the mount, for syncfs(2) and sync(2). */
#ifndef PACT_SYNCFS_H
#define PACT_SYNCFS_H

#include "fs/mount/base/mount.h"

/* The worker passes SYNCFS to libfuse as an FSYNCDIR with this fh, which no handle has. */
#define SYNCFS_FH UINT64_MAX

/* A mount without buffered writes needs no replica, so an outage does not hold up the host's sync(2). */
void op_syncfs(fuse_req_t req);

#endif
