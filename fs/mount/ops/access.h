/* access.h - permission checks where the kernel makes none: without root there is no default_permissions, as the
 * kernel must not refuse ghosts; and an O_CREAT that meets a file made meanwhile has passed no check. */
#ifndef PACT_ACCESS_H
#define PACT_ACCESS_H

#include <unistd.h>

#include "fs/mount/view/mount.h"

/* Returns ERR_OK if the caller may access the znode as `mask` asks (R_OK, W_OK, X_OK), else ERR_ACCESS. */
int access_allowed(fuse_req_t req, const struct node_stat *stat, int mask);
/* Checks that the caller may remove a name from a directory. Returns ERR_OK, ERR_ACCESS, or ERR_NOT_PERMITTED if the
 * sticky bit forbids it. */
int access_allowed_remove(fuse_req_t req, const struct node_stat *parent, const struct node_stat *child);

/* Works like access_allowed, but returns ERR_OK if the kernel has already checked (mount.kernel_permissions) against
 * the znode's current mode and owner. */
int access_check(fuse_req_t req, const struct node_stat *stat, int mask);
/* Returns ERR_OK if the caller may change mode, owner or times (it is the owner or root), else ERR_NOT_PERMITTED. */
int access_check_owner(fuse_req_t req, const struct node_stat *stat);

/* Returns the access mask that these open(2) flags require. */
int access_of_flags(int flags);

#endif
