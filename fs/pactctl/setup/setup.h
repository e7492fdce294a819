/* setup.h - the commands that set up a host. words[0] is the command's name, and each returns an exit code. */
#ifndef PACT_SETUP_H
#define PACT_SETUP_H

#include "fs/pactctl/tool/pactctl.h"

int command_init(struct tool *tool, int count, char **words);
int command_invite(struct tool *tool, int count, char **words);
int command_host(struct tool *tool, int count, char **words);
int command_hosts(struct tool *tool, int count, char **words);
int command_join(struct tool *tool, int count, char **words);
int command_leave(struct tool *tool, int count, char **words);
int command_restore(struct tool *tool, int count, char **words);

#endif
