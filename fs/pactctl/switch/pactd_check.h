/* pactd_check.h - lets `pactd --check` judge the settings with which the replica will start. */
#ifndef PACT_SWITCH_PACTD_CHECK_H
#define PACT_SWITCH_PACTD_CHECK_H

#include "fs/pactctl/switch/switch.h"

/* Prints what pactd says, and counts the findings. Call it after settings_translate.
 *
 * If the replica has a unit, all of pactd.conf must pass. Otherwise pactd may get further options on its command line.
 * Only the files for TLS are tried then, and a failure is a warning. */
void pactd_check(struct switch_run *run);

#endif
