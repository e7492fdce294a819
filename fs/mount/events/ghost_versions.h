/* ghost_versions.h - events for the watchers of a file on a mount with -o versions (fs/mount/versions/versions.h).
 *
 * A watch belongs to the version that the file had when the watch began. So after a ghost has announced a change in the
 * file's directory, it repeats the change on each earlier version that the kernel still has. It finds these versions in
 * .pact/versions, which no other process can look up. */
#ifndef PACT_GHOST_VERSIONS_H
#define PACT_GHOST_VERSIONS_H

struct ghost_change;
struct ghost_thread;

/* Call this in the ghost's thread, with the mount's root as the working directory. On other mounts it does nothing. */
void ghost_touch_versions(struct ghost_thread *thread, const struct ghost_change *change);

#endif
