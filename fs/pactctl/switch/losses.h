/* losses.h - finds what ZooKeeper cannot take of a state as it is. */
#ifndef PACT_SWITCH_LOSSES_H
#define PACT_SWITCH_LOSSES_H

#include "fs/pactctl/switch/switch.h"

/* Adds the findings, and fills the run's figures. */
void losses_find(struct switch_run *run, const struct state *state);

#endif
