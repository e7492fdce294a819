/* command_table.h - the commands of pactctl. */
#ifndef PACT_COMMAND_TABLE_H
#define PACT_COMMAND_TABLE_H

#include "fs/pactctl/tool/pactctl.h"

/* The help keeps this order. A row without a name ends the table. */
extern const struct command commands[];

/* Returns NULL if `name` is NULL, or if the command has no such verb. */
const struct command *find_verb(const struct command *command, const char *name);
/* Returns whether the end of the command's usage contains this text. */
bool has_operand(const struct command *command, const char *text);

#endif
