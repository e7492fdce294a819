/* ghost_versions.h - events for the watchers of a file on a mount with -o versions (fs/mount/versions/versions.h).
 *
 * A watch belongs to the version that the file had when the watch began. So after a ghost has announced a change in the
 * file's directory, it repeats the change on each earlier version that the kernel still has. It finds these versions in
 * .pact/versions, which no other process can look up. */
#ifndef PACT_GHOST_VERSIONS_H
#define PACT_GHOST_VERSIONS_H

#include "fs/mount/base/mount.h"

struct ghost_change;
struct ghost_thread;

/* Call this in the ghost's thread, with the mount's root as the working directory. On other mounts it does nothing. */
void ghost_touch_versions(struct ghost_thread *thread, const struct ghost_change *change);

/* Answers a ghost's lookup of .pact/versions or of a name in it. Returns false, and does not reply, for other names. */
bool ghost_versions_look_up(struct mount *mount, fuse_req_t req, fuse_ino_t parent, const char *name);
/* Answers a ghost's GETATTR or SETATTR of a version, or of that directory. */
void ghost_versions_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino);

#endif
