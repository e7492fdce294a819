/* completion.h - prints the completion scripts for shells. */
#ifndef PACT_PACTCTL_COMPLETION_H
#define PACT_PACTCTL_COMPLETION_H

#include "fs/pactctl/tool/pactctl.h"

int command_completion(struct tool *tool, char **words);

#endif
