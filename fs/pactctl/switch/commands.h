/* commands.h - the commands that switch a host between ZooKeeper and pactd. switch.h explains them. */
#ifndef PACT_SWITCH_COMMANDS_H
#define PACT_SWITCH_COMMANDS_H

#include "fs/pactctl/tool/pactctl.h"

extern const struct option_row from_zookeeper_options[], to_zookeeper_options[];

int command_from_zookeeper(struct tool *tool, char **words);
int command_to_zookeeper(struct tool *tool, char **words);

#endif
