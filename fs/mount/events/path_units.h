/* path_units.h - keeps systemd's .path units working while no replica answers.
 *
 * systemd follows the path of such a unit in its only thread, so its calls must not wait. Any error but ENOENT or
 * EACCES fails the unit for good. After ENOENT, systemd watches the deepest directory that it has reached, and follows
 * the path again when that directory raises IN_ATTRIB. So systemd, and no other program, gets ENOENT where the mount
 * cannot answer. The mount raises IN_ATTRIB as soon as it can. */
#ifndef PACT_PATH_UNITS_H
#define PACT_PATH_UNITS_H

#include "fs/mount/base/mount.h"

/* Returns whether the thread belongs to systemd: the system's manager, a container's or a user's. */
bool path_units_is_systemd(pid_t tid);
/* Records that systemd got ENOENT for a call on this directory. 0 stands for the mount's root. Any thread. */
void path_units_refused(struct mount *mount, uint64_t directory);
/* Raises IN_ATTRIB on the recorded directories and on their parents. The client thread calls it while a replica
 * answers. */
void path_units_notify(struct mount *mount, struct ghosts *ghosts);

#endif
