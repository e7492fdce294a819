/* proposals.h - collects the settings for pactd in run->settings, and compares them with the host's pactd.conf. */
#ifndef PACT_SWITCH_PROPOSALS_H
#define PACT_SWITCH_PROPOSALS_H

#include "fs/pactctl/switch/switch.h"

#define SOME_FILE "FILE" /* the value of a setting whose file the operator has to provide */

enum { VALUE_BYTES = 512 };

/* Returns the line of pactd.conf that gives exactly this value, with quotes if it needs them. The caller frees it.
 * Returns NULL if no line can. */
char *setting_line(const char *name, const char *value);
/* `kind` says how bad it is if pactd.conf lacks the setting. A value of NULL adds nothing, and neither does a second
 * proposal for a name. */
void propose_setting(struct switch_run *run, enum finding kind, const char *name, const char *value);
/* The operator may choose other files and limits than the proposed ones, but no other flags or names of principals. */
bool has_setting(const struct switch_run *run, const char *name, const char *value);
/* Adds a finding, unless no pactd.conf describes this replica and a line could give the value. */
void report_lack(struct switch_run *run, enum finding kind, const char *name, const char *value);
/* Returns WARNING if the replica has no unit, because it may then get further options on its command line. */
enum finding kind_of_lack(const struct switch_run *run, enum finding kind);

#endif
