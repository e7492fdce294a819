/* setup.h - the commands that set up a host. tool/command.h describes their functions. */
#ifndef PACT_SETUP_H
#define PACT_SETUP_H

#include "fs/pactctl/tool/pactctl.h"

extern const struct option_row init_options[], invite_options[], join_options[], leave_options[], restore_options[];
extern const struct command host_verbs[];

int command_init(struct tool *tool, char **words);
int command_invite(struct tool *tool, char **words);
int command_hosts(struct tool *tool, char **words);
int command_join(struct tool *tool, char **words);
int command_leave(struct tool *tool, char **words);
int command_restore(struct tool *tool, char **words);

#endif
