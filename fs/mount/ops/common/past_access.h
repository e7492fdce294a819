/* past_access.h - permission checks for reading history. A caller needs both the permission that applied at that moment
 * and the one that applies now.
 *
 * The kernel, or past_ops.c, checks the past modes of the names below .pact/at/WHEN. This file checks the rest:
 *
 *   - the past modes of the directories between the mount's root and the directory that is shown;
 *   - the znode that is at the same path now, if it is of the same kind, since editors replace a file by another;
 *   - the same znode where it is now, with the directories above it.
 *
 * Each call checks the current modes anew, so a chmod also protects a past that the mount has cached. The modes come
 * from the view, as they do for a read of the present. A replica is asked for what the view cannot tell. */
#ifndef PACT_PAST_ACCESS_H
#define PACT_PAST_ACCESS_H

#include "fs/mount/past/past.h"

/* Returns false if the caller is root and the mount's key has full access. */
bool past_access_is_needed(fuse_req_t req);
/* Checks call->needs on the call's inode, as past_call.check. Returns ERR_OK, ERR_ACCESS, or the error of a query. */
int past_access_check(const struct past_call *call, const struct past_look *look);

#endif
