/* ghost_answer.h - the handlers of a ghost's requests. Each handler replies. */
#ifndef PACT_OPS_GHOST_ANSWER_H
#define PACT_OPS_GHOST_ANSWER_H

#include "fs/mount/events/ghost.h"

void ghost_lookup(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
void ghost_getattr(struct mount *mount, fuse_req_t req, fuse_ino_t ino);
void ghost_mkdir(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
void ghost_mknod(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode);
void ghost_create(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name, struct fuse_file_info *fi);
void ghost_link(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
void ghost_symlink(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
void ghost_remove(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name); /* unlink and rmdir */
void ghost_rename(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
void ghost_setattr(struct mount *mount, fuse_req_t req, fuse_ino_t ino);
void ghost_open(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
/* FLUSH, RELEASE, WRITE … on a GHOST_FH handle: reply success. */

#endif
