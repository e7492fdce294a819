/* mounts.h - the mounts of this host that use its configuration directory, for leave and restore.
 *
 * The functions that return an exit code print a message first, unless the code is EXIT_DONE. */
#ifndef PACT_MOUNTS_H
#define PACT_MOUNTS_H

#include "fs/pactctl/setup/host.h"

/* Returns the mount point of pactfs.service or pactfs@INSTANCE.service, which the caller frees; NULL for other units.
 */
char *mounts_point_of(const char *unit);
/* Stops and disables the mounts' units, and unmounts the other mounts of the file `servers`. A mount of the second kind
 * that is in use fails the call, unless `detach` is set. */
int mounts_end(const struct host *host, bool detach);
/* Returns whether the host has a mount, and all its mounts belong to this cluster. */
bool mounts_belong_to(const struct host *host, const uint8_t cluster[CLUSTER_ID_BYTES]);
/* Waits until the mount at MOUNT_POINT reaches a leader. After 15 seconds it prints a note instead. */
void mounts_await_leader(void);
/* Has systemd restart the mounts' units as soon as this host's replica has a leader. It does not wait for that. */
int mounts_restart_with_leader(const struct host *host);

#endif
