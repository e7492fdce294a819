/* ghost_place.h - where ghosts work: a private clone of the mount, which no path leads to.
 *
 * A thread that works in the clone does not keep the mount busy for umount, is not misled by what is mounted over the
 * mount, and does not see what is mounted inside. But the clone keeps the file system alive, so its owner must close it
 * when the mount itself is gone. */
#ifndef PACT_GHOST_PLACE_H
#define PACT_GHOST_PLACE_H

#include <stdbool.h>
#include <sys/types.h>

/* Returns an O_PATH descriptor of the clone's root. Closing it ends the clone once no thread works there. Returns -1 if
 * cloning is not permitted (an ordinary user needs a user namespace for it), or something else
 * is at `mountpoint` because the mount lives on only in other namespaces. */
int ghost_place_open(const char *mountpoint, dev_t device);

/* Waits until no process has the file system of that device in its mount namespace, or `stop` (an eventfd) is readable.
 * A container may have a copy of the mount, and watch it, long after it was unmounted here. */
void ghost_place_wait(dev_t device, int stop);

#endif
