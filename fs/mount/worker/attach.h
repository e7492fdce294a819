/* attach.h - the FUSE session, as the supervisor mounts it (start.h) and as a worker serves it. */
#ifndef PACT_MOUNT_ATTACH_H
#define PACT_MOUNT_ATTACH_H

#include "fs/mount/base/mount.h"

struct mount_options;

/* Creates a session that is not mounted yet. Returns NULL on failure, after libfuse has printed why. */
struct fuse_session *attach_session(const struct mount_options *options, struct mount *mount);

/* Gives the session the /dev/fuse descriptor of an existing mount; the session then owns it. Returns 0 or libfuse's
 * error. */
int attach_mounted(struct fuse_session *session, int device);

/* Returns the device of the file system mounted at a path, or 0 if there is none. It reads the mount table and does not
 * ask the file system, so it never waits for it. */
dev_t attach_device(const char *mountpoint);

/* Detaches a mount, if it is still there and not covered by another. `device` is the mount's device, or 0 if it was
 * never mounted. */
void attach_unmount(const struct fuse_session *session, const char *mountpoint, dev_t device);

#endif
