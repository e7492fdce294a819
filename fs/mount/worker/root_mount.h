/* root_mount.h - mounts as root. The mount gets all its flags while it is detached, because the copies that propagate
 * to other mount namespaces keep the flags of their first moment. */
#ifndef PACT_ROOT_MOUNT_H
#define PACT_ROOT_MOUNT_H

#include <stdbool.h>

struct mount_options;

/* Both return the /dev/fuse descriptor, which the caller owns. They return -1, with nothing changed, if the kernel
 * cannot do this or does not allow it there. */
int root_mount(const struct mount_options *options);
/* Mounts beneath the dead mount at options->mountpoint, and then detaches the dead mount. So the underlying directory
 * is never visible. It needs Linux 6.5. */
int root_mount_instead(const struct mount_options *options);

/* Covers the directory with an empty, read-only file system, unless a placeholder is there or beneath a dead mount. A
 * dead mount without a placeholder is replaced. Returns false with errno. */
bool root_mount_placeholder(const char *mountpoint);

#endif
