/* servers.h - stops and starts this host's replica and ZooKeeper. Without systemd, or without --unit for ZooKeeper, the
 * operator does that, and these functions only check. With -n they do nothing.
 *
 * The functions return an exit code, and print a message first unless the code is EXIT_DONE. */
#ifndef PACT_SWITCH_SERVERS_H
#define PACT_SWITCH_SERVERS_H

#include "fs/pactctl/switch/switch.h"

/* Fails if --unit names no unit, also with -n. Adds findings for the units that would stop with that unit, and fails
 * for those unless the run has -n. */
int servers_check_unit(struct switch_run *run);
/* Stops the replica, and takes its lock. */
int servers_stop_replica(struct switch_run *run);
/* Stops ZooKeeper, and fails if it still runs. */
int servers_stop_zookeeper(struct switch_run *run);
/* Releases the lock. If `code` is EXIT_DONE, it enables and starts the units that suit the host's position, and
 * disables the others. It fails if the started system could serve, and does not. After another `code`, it restarts what
 * this run has stopped, if that can start, and returns `code`. */
int servers_start(struct switch_run *run, int code);
bool servers_has_replica_unit(const struct switch_run *run);

#endif
