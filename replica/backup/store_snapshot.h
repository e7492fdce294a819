/* store_snapshot.h - writes a whole snapshot into a store, in the caller's thread. */
#ifndef PACT_STORE_SNAPSHOT_H
#define PACT_STORE_SNAPSHOT_H

#include "replica/state/state.h"
#include "replica/store/store.h"

/* Makes the cursor's state the store's newest snapshot. Returns ERR_OK or the store's error. */
int store_write_snapshot(struct store *store, struct snapshot_cursor *cursor);

#endif
