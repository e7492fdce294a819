/* past_access.h - who may read the past: a caller needs the permission of then and that of now.
 *
 * The kernel, or past_ops.c, checks the modes of then of the names below .pact/at/WHEN. This file adds the rest:
 *
 *   - the directories of then that lie between the mount's root and the directory that is shown;
 *   - what stands at the same path now, if it is of the same kind, since editors replace a file by another;
 *   - the same znode where it is now, with the directories above it.
 *
 * A replica is asked for the present at each call, so a chmod closes a past that the mount keeps, too. */
#ifndef PACT_PAST_ACCESS_H
#define PACT_PAST_ACCESS_H

#include "fs/mount/past/past.h"

/* Returns false for root with a key that may do everything, who needs no check. */
bool past_access_is_needed(fuse_req_t req);
/* Checks call->needs on the call's inode, as past_call.check. Returns ERR_OK, ERR_ACCESS, or why no replica answers. */
int past_access_check(const struct past_call *call, const struct past_look *look);

#endif
