/* settings_sasl.h - translates ZooKeeper's JAAS file and its settings for SASL. */
#ifndef PACT_SWITCH_SETTINGS_SASL_H
#define PACT_SWITCH_SETTINGS_SASL_H

#include "fs/pactctl/switch/switch.h"

/* Proposes the settings, and sets run->offered_sasl. */
void sasl_translate(struct switch_run *run);
/* Call it afterwards if an ACL has the scheme sasl. */
void sasl_add_for_acls(struct switch_run *run);
/* Returns whether ZooKeeper serves only clients that have authenticated with SASL. */
bool sasl_is_required(const struct zoo_cfg *cfg);

#endif
