/* completion.h - prints the completion scripts for shells. */
#ifndef PACT_PACTCTL_COMPLETION_H
#define PACT_PACTCTL_COMPLETION_H

#include "fs/pactctl/tool/pactctl.h"

int command_completion(struct tool *tool, int count, char **words);
/* Lists the commands whose arguments contain this word, each after a blank. */
void list_commands(const char *argument, char *to, size_t cap);
/* Lists the verbs of the command `host` in the same way. */
void list_host_verbs(char *to, size_t cap);

#endif
