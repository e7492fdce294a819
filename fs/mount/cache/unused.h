/* unused.h - the policy for directories that no local process uses. It decides from which the mount unsubscribes,
 * so that other hosts' changes to them cost this host nothing.
 *
 * A directory stays subscribed as long as the kernel knows it, because a process may watch it. But after one `find` the
 * kernel knows everything, and it does not say what is watched. So after UNUSED_CHANGES changes by other hosts with no
 * local request in between, we ask the kernel to forget the directory and its entries (Linux 6.18). It forgets, and
 * reports, all that is not open, watched or a working directory. What it keeps is in use, and we try again after twice
 * as many changes. A directory that was only read ahead is unsubscribed at its first change.
 *
 * A watch keeps only its own inode in the kernel, so the kernel may forget the directory of a watched file. Such a
 * directory stays subscribed too, for as long as the kernel knows one of its entries.
 *
 * All functions run in the client thread, without a lock. */
#ifndef PACT_UNUSED_H
#define PACT_UNUSED_H

#include "fs/mount/base/mount.h"

enum { UNUSED_CHANGES = 16 };

struct unused;

struct unused *unused_new(void);
void unused_free(struct unused *unused);
/* Counts other hosts' changes, which the tree already shows. */
void unused_changed(struct mount *mount, const struct changes *changes);
/* Unsubscribes from what the kernel has forgotten since the last call, and asks the kernel to forget more. */
void unused_unsubscribe(struct mount *mount);

#endif
