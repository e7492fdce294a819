/* unit_variable.h - reads a variable of a unit's EnvironmentFile, such as /etc/pactfs/mount, as systemd does. */
#ifndef PACT_UNIT_VARIABLE_H
#define PACT_UNIT_VARIABLE_H

#include <stdbool.h>
#include <stddef.h>

/* Copies the value that the unit gets from CONFIG_DIR/FILE. Returns false if it gets none or an empty one, if the value
 * does not fit, or if the file cannot be read. */
bool unit_variable_read(const char *config_dir, const char *file, const char *name, char *to, size_t cap);
/* Refuses a line that seems to set the variable, but that systemd ignores or reads otherwise. Returns EXIT_DONE, or
 * prints the line's number and returns EXIT_USAGE. */
int unit_variable_check(const char *config_dir, const char *file, const char *name);

#endif
