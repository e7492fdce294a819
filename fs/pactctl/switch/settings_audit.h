/* settings_audit.h - names what a switch does not carry over of ZooKeeper's configuration. zoo_settings.h decides. */
#ifndef PACT_SWITCH_SETTINGS_AUDIT_H
#define PACT_SWITCH_SETTINGS_AUDIT_H

#include "fs/pactctl/switch/switch.h"
#include "fs/pactctl/switch/zoo_release.h"

/* Adds a finding for each setting that is lost or unknown, and for each value and file that cannot be read. */
void settings_audit(struct switch_run *run, enum zoo_release release);

#endif
