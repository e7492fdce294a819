/* replace_dead.h - replaces a dead mount without a moment in which the underlying directory is visible. */
#ifndef PACT_REPLACE_DEAD_H
#define PACT_REPLACE_DEAD_H

struct mount_options;

/* Mounts beneath the mount at options->mountpoint, then detaches that one. It needs root. Returns the /dev/fuse
 * descriptor, which the caller owns. Returns -1, with nothing changed, if the kernel cannot do this (before Linux 6.5)
 * or does not allow it there. */
int replace_dead_mount(const struct mount_options *options);

#endif
