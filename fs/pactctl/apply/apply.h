/* apply.h - the commands that make a subtree equal to another tree. tool/command.h describes their functions. */
#ifndef PACT_APPLY_APPLY_H
#define PACT_APPLY_APPLY_H

#include "fs/pactctl/tool/pactctl.h"

extern const struct option_row apply_options[], revert_options[];

int command_apply(struct tool *tool, char **words);
int command_revert(struct tool *tool, char **words);

#endif
