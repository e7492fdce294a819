/* settings.h - translates zoo.cfg into the settings of pactd. */
#ifndef PACT_SWITCH_SETTINGS_H
#define PACT_SWITCH_SETTINGS_H

#include "fs/pactctl/switch/switch.h"

/* Fills run->settings. A file that the operator has to provide has the value FILE. Adds findings for what pactd cannot
 * do, and for what the host's pactd.conf lacks. */
void settings_translate(struct switch_run *run);
/* Does the same for what the ACLs need, once run->needed_features is known. */
void settings_add_for_acls(struct switch_run *run);

#endif
