/* backup_data.h - reads the data directory of a stopped replica, for `backup --data`. */
#ifndef PACT_BACKUP_DATA_H
#define PACT_BACKUP_DATA_H

#include "replica/state/state.h"

/* Builds the directory's state, without the entries from the zxid `before` on; 0 leaves out none. Warns of the
 * entries that it leaves out. Changes nothing in the directory, and checks that a backup of the state would load.
 * Returns an exit code, after a message unless that is EXIT_DONE. The caller then frees *state. */
int backup_data_read(const char *directory, uint64_t before, struct state **state);

#endif
