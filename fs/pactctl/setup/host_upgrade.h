/* host_upgrade.h - `host upgrade`: makes the units of this host run the programs that are installed now.
 *
 * Nothing is recorded. A unit is outdated while its main process runs a replaced program or library, so a repeated
 * command completes an interrupted upgrade. */
#ifndef PACT_HOST_UPGRADE_H
#define PACT_HOST_UPGRADE_H

#include "fs/pactctl/setup/host.h"

bool host_replica_is_outdated(const struct host *host);
/* Returns an array with the names of the units. The caller owns it. */
json_t *host_outdated_mounts(const struct host *host);

/* `part` is "replica" or "mounts". With `force`, a mount that cannot be reloaded is restarted. `patience_ms` limits
 * each wait for the members; 0 is the default. Returns an exit code. */
int host_upgrade(struct tool *tool, const char *part, bool force, uint64_t patience_ms);

/* These are the waits before and after a restart of the replica. Call them in this order. They return an exit code. */
int host_await_other_voters(struct host *host, uint64_t patience_ms);
int host_await_own_member(struct host *host, uint64_t patience_ms);

#endif
