/* settings.h - translates zoo.cfg into the settings of pactd. */
#ifndef PACT_SWITCH_SETTINGS_H
#define PACT_SWITCH_SETTINGS_H

#include "fs/pactctl/switch/switch.h"

/* Fills run->settings and run->offered_sasl. Adds findings for the values that pactd cannot take, and for what the
 * host's pactd.conf lacks. settings_audit.h names the settings that are not translated. */
void settings_translate(struct switch_run *run);
/* Does the same for what the ACLs need, once run->needed_features is known. */
void settings_add_for_acls(struct switch_run *run);
/* Warns if mounts will show what ZooKeeper has shown only to authenticated clients. `root_mode` is that of the new
 * tree. */
void settings_check_mounts(struct switch_run *run, uint32_t root_mode);

#endif
