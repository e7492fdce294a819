/* path_units.h - keeps systemd's .path units working while no replica answers.
 *
 * systemd follows the path of such a unit in its only thread, so its calls must not wait. Any error but ENOENT or
 * EACCES fails the unit for good. After ENOENT, systemd watches the deepest directory that it has reached, and follows
 * the path again when that directory raises IN_CREATE. So systemd, and no other program, gets ENOENT where the mount
 * cannot answer. The mount raises IN_CREATE as soon as it can. Only older versions of systemd also heed IN_ATTRIB. */
#ifndef PACT_PATH_UNITS_H
#define PACT_PATH_UNITS_H

#include "fs/mount/base/mount.h"

/* The name that is created and deleted at once, to make systemd look again. */
#define PATH_UNITS_ALERT_NAME ".pact-alert"

/* Returns whether the thread belongs to systemd: the system's manager, a container's or a user's. */
bool path_units_is_systemd(pid_t tid);
/* Records that systemd got ENOENT for a call on this directory. 0 stands for the mount's root. Any thread. */
void path_units_refused(struct mount *mount, uint64_t directory);
/* Raises IN_CREATE and IN_DELETE in the recorded directories and in their parents. The client thread calls it while a
 * replica answers. */
void path_units_notify(struct mount *mount, struct ghosts *ghosts);

#endif
