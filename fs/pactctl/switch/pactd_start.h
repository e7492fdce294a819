/* pactd_start.h - asks this host's converted replica where the switch stands. run->host must not be NULL. */
#ifndef PACT_SWITCH_PACTD_START_H
#define PACT_SWITCH_PACTD_START_H

#include "fs/pactctl/switch/switch.h"

/* Waits until the cluster serves, or lacks a member, and sets run->cluster. Returns EXIT_DONE. If neither happens in
 * time, it prints a message and returns EXIT_FAILED. */
int pactd_start_follow(struct switch_run *run);
/* Sets run->cluster if the replica answers at once. */
void pactd_start_look(struct switch_run *run);

#endif
