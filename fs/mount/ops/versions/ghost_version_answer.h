/* ghost_version_answer.h - answers a ghost that touches a version (fs/mount/events/ghost_versions.h). */
#ifndef PACT_GHOST_VERSION_ANSWER_H
#define PACT_GHOST_VERSION_ANSWER_H

#include "fs/mount/base/mount.h"

/* Answers a ghost's lookup of .pact/versions or of a name in it. Returns false, and does not reply, for other names. */
bool ghost_versions_look_up(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
/* Answers a ghost's GETATTR or SETATTR of a version, or of that directory. */
void ghost_versions_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino);

#endif
