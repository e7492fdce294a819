/* zoo_start.h - follows the first start of ZooKeeper's unit after a way back.
 *
 * A replica may end with entries that no majority has stored, and its ZooKeeper gets them in a snapshot. If the other
 * hosts elect a leader first, that leader asks for a truncation until it serves. ZooKeeper cannot truncate a snapshot,
 * and exits with its files intact. A leader that serves sends its own snapshot instead, so a later start succeeds. */
#ifndef PACT_SWITCH_ZOO_START_H
#define PACT_SWITCH_ZOO_START_H

#include "fs/pactctl/switch/switch.h"

/* Returns when ZooKeeper has joined a leader, or has found none. It restarts a ZooKeeper that exits before that. If the
 * outcome stays unknown, it adds a warning. `given` are the epochs before the start. Returns EXIT_DONE, or prints a
 * message and returns EXIT_FAILED. */
int zoo_start_follow(struct switch_run *run, struct epochs given);

#endif
