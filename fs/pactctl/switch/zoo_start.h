/* zoo_start.h - follows the first start of ZooKeeper's unit after a way back.
 *
 * A replica may end with entries that no majority has stored, and its ZooKeeper gets them in a snapshot. If the other
 * hosts elect a leader first, that leader asks for a truncation until it serves. ZooKeeper cannot truncate a snapshot,
 * and exits with its files intact. A leader that serves sends its own snapshot instead, so a later start succeeds. */
#ifndef PACT_SWITCH_ZOO_START_H
#define PACT_SWITCH_ZOO_START_H

#include "fs/pactctl/switch/switch.h"

/* Returns EXIT_DONE when ZooKeeper serves, or when it runs and waits for a majority that does not. It restarts a
 * ZooKeeper that exits before that. Otherwise it prints a message and returns EXIT_FAILED. `given` are the epochs
 * before the start. */
int zoo_start_follow(const struct switch_run *run, struct epochs given);

#endif
