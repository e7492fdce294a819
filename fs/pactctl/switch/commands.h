/* commands.h - the commands that switch a host between ZooKeeper and pactd. switch.h explains them. */
#ifndef PACT_SWITCH_COMMANDS_H
#define PACT_SWITCH_COMMANDS_H

#include "fs/pactctl/tool/pactctl.h"

int command_from_zookeeper(struct tool *tool, int count, char **words);
int command_to_zookeeper(struct tool *tool, int count, char **words);

#endif
