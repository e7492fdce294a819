/* help.h - prints the help of pactctl. */
#ifndef PACT_HELP_H
#define PACT_HELP_H

#include "fs/pactctl/command_table.h"

/* Prints the help of one command, or an overview of one screen if `command` is NULL. */
void print_help(const struct command *command);
void print_all_help(void);
/* Returns the command, or prints a suggestion and returns NULL. */
const struct command *find_command(const char *name);

#endif
