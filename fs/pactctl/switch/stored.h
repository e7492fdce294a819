/* stored.h - reads a replica's store, and writes a new one.
 *
 * The functions return an exit code, and print a message first unless the code is EXIT_DONE. */
#ifndef PACT_SWITCH_STORED_H
#define PACT_SWITCH_STORED_H

#include "fs/pactctl/switch/switch.h"
#include "replica/store/store.h"

struct stored {
    struct state *state; /* with the whole log applied; the caller frees it, even after a failure */
    struct epochs epochs;
    struct start_notes notes;
    struct member_ids ids;
};

/* A directory without a store gives an empty state. Unless the run holds the replica's lock, nothing is written. */
int stored_read(struct switch_run *run, struct stored *stored);
/* Returns whether the store was converted from ZooKeeper, and no ensemble can have counted on it. */
bool stored_is_unused(const struct stored *stored);
/* Creates a store with this snapshot in an empty directory. Its first leader will use an epoch above `epoch`. */
int stored_write(const struct local_dir *dir, struct snapshot_cursor *cursor, uint32_t epoch);

#endif
