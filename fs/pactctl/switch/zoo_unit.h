/* zoo_unit.h - ZooKeeper's systemd unit, and the units that depend on it. */
#ifndef PACT_SWITCH_ZOO_UNIT_H
#define PACT_SWITCH_ZOO_UNIT_H

#include "fs/pactctl/switch/findings.h"

enum zoo_unit_state {
    ZOO_UNIT_INACTIVE,
    ZOO_UNIT_FAILED,
    ZOO_UNIT_UP, /* It is active, starts or stops. An active unit need not have a process. */
};

enum zoo_unit_state zoo_unit_state(const char *unit);
/* Adds a refusal for each running unit that systemd would stop together with this one. With `warns_of_idle`, it adds a
 * warning for each other unit that cannot run without this one. */
void zoo_unit_check_dependents(const char *unit, bool warns_of_idle, struct findings *findings);

#endif
