/* pactd_check.h - lets `pactd --check` judge the settings with which the replica will start. */
#ifndef PACT_SWITCH_PACTD_CHECK_H
#define PACT_SWITCH_PACTD_CHECK_H

#include "fs/pactctl/switch/switch.h"

/* Prints what pactd says, and counts the findings. Call it after settings_translate.
 *
 * All of pactd.conf and the proposed values must pass. Without a unit, the operator can accept a failure, because pactd
 * may get further options on its command line. A failure of files for TLS that are only proposed is a warning. */
void pactd_check(struct switch_run *run);

#endif
