/* data_unit.h - the drop-in file that lets pactd.service use another data directory than /var/lib/pactfs.
 *
 * systemd reads the file when a unit is next enabled or disabled. */
#ifndef PACT_DATA_UNIT_H
#define PACT_DATA_UNIT_H

#include <stdbool.h>

/* Writes or removes the file, and sets *changed if that was necessary. Returns EXIT_DONE, or prints a message and
 * returns EXIT_FAILED. */
int data_unit_update(const char *data, bool *changed);
/* Returns whether there was a file. */
bool data_unit_remove(void);

#endif
