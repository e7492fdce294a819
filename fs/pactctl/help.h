/* help.h - prints the help of pactctl, and its errors for wrong arguments. */
#ifndef PACT_HELP_H
#define PACT_HELP_H

#include "fs/pactctl/command_table.h"

/* Prints one line for each command. */
void print_overview(void);
/* `verb` is NULL for the command as a whole, here and below. */
void print_help(const struct command *command, const struct command *verb);
void print_all_help(void);
/* Prints one line with the arguments or the verbs that the command takes. Returns EXIT_USAGE. */
int refuse_arguments(const struct command *command, const struct command *verb);
/* Returns the command, or prints a suggestion and returns NULL. */
const struct command *find_command(const char *name);

#endif
