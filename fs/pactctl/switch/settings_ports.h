/* settings_ports.h - carries ZooKeeper's ports for clients over, so that none is opened wider or closed. */
#ifndef PACT_SWITCH_SETTINGS_PORTS_H
#define PACT_SWITCH_SETTINGS_PORTS_H

#include "fs/pactctl/switch/switch.h"

/* Proposes the address for this setting of pactd, unless its port is 0. Adds a finding if pactd.conf differs. */
void propose_port(struct switch_run *run, const char *name, const struct zoo_address *address);

#endif
