/* early.h - answers the kernel while a mount with -o bg or -o wait has no tree yet.
 *
 * The kernel knows only the root then. stat, statfs and inotify_add_watch on the root succeed at once, and systemd
 * finds no names (events/path_units.h). Neither do the worker's own threads, for which the tree would never come. Two
 * control files answer (early_status.h). Other calls wait for the tree.
 *
 * A program must not wait in LOOKUP. The kernel holds the root's lock during that request, so systemd's own lookups
 * would queue behind it. The request is therefore answered with ESTALE. The kernel then follows the path again, and
 * begins with a GETATTR of the root to check permission. That request holds no lock, and it is the one that waits. The
 * real root's attributes answer it later, so they also decide the permission. */
#ifndef PACT_EARLY_H
#define PACT_EARLY_H

#include <sys/stat.h>

#include "fs/mount/base/mount.h"

struct early;

/* Starts a thread that serves mount->session. The root shows the owner and mode of `covered`, the directory below the
 * mount, without write permission. Returns NULL if no thread can be started. */
struct early *early_start(struct mount *mount, const struct stat *covered);
/* Ends the thread. The requests that wait stay here for early_take. Does nothing if it was called before, or for
 * NULL. */
void early_stop(struct early *early);
/* After early_stop, copies the oldest waiting request to `at` and returns its length. Returns 0 if there is none, or
 * for NULL. Any thread may call it. */
size_t early_take(struct early *early, void *at, size_t cap);
void early_free(struct early *early); /* NULL is allowed. */

#endif
