/* archive.h - the commands that write and read backups and archives. tool/command.h describes their functions. */
#ifndef PACT_ARCHIVE_ARCHIVE_H
#define PACT_ARCHIVE_ARCHIVE_H

#include "fs/pactctl/tool/pactctl.h"

extern const struct option_row backup_options[], export_options[], import_options[];

int command_backup(struct tool *tool, char **words);
int command_export(struct tool *tool, char **words);
int command_import(struct tool *tool, char **words);

/* Reads a backup file, or standard input for "-". The caller frees the state. Returns EXIT_DONE, or prints a message
 * and returns another exit code. */
int backup_load(const char *name, struct state **state);

#endif
