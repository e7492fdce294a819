/* apply.h - the commands that make a subtree equal to another tree. words[0] is the name of the command, and each
 * returns an exit code. */
#ifndef PACT_APPLY_APPLY_H
#define PACT_APPLY_APPLY_H

#include "fs/pactctl/tool/pactctl.h"

int command_apply(struct tool *tool, int count, char **words);
int command_revert(struct tool *tool, int count, char **words);

#endif
