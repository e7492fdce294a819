/* access.h - permission checks for the cases in which the kernel makes none. A mount without root has no
 * default_permissions, because the kernel must not refuse ghosts. And an O_CREAT that finds a file created meanwhile
 * has not been checked against that file. */
#ifndef PACT_ACCESS_H
#define PACT_ACCESS_H

#include <unistd.h>

#include "fs/mount/base/mount.h"

/* Returns ERR_OK if the caller may access the znode as `mask` asks (R_OK, W_OK, X_OK), else ERR_ACCESS. */
int access_allowed(fuse_req_t req, const struct node_stat *stat, int mask);
/* Does the same for the caller of an earlier request. */
int access_allowed_for(const struct fuse_ctx *ctx, const struct node_stat *stat, int mask);
/* Checks that the caller may remove a name from a directory. Returns ERR_OK, ERR_ACCESS, or ERR_NOT_PERMITTED if the
 * sticky bit forbids it. */
int access_allowed_remove(fuse_req_t req, const struct node_stat *parent, const struct node_stat *child);

/* Works like access_allowed, but returns ERR_OK if the kernel has already checked (mount.kernel_permissions) against
 * the znode's current mode and owner. */
int access_check(fuse_req_t req, const struct node_stat *stat, int mask);
/* Checks a SETATTR as a local filesystem does, unless the kernel has. Returns ERR_OK, ERR_ACCESS or ERR_NOT_PERMITTED.
 * It clears the set-group-ID bit of the new mode if the caller is not in the file's group. */
int access_check_setattr(fuse_req_t req, const struct node_stat *stat, struct stat *attr, int to_set);

/* Returns the access mask that these open(2) flags require. */
int access_of_flags(int flags);

#endif
