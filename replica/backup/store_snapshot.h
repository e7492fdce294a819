/* store_snapshot.h - writes a snapshot into a store, provided that the snapshot passes a loader's checks. Otherwise the
 * purge would delete the last data from which a replica can start. */
#ifndef PACT_STORE_SNAPSHOT_H
#define PACT_STORE_SNAPSHOT_H

#include "replica/state/load/loader.h"
#include "replica/state/state.h"
#include "replica/store/store.h"

/* These work like snapshot_writer_add and snapshot_writer_commit, but return ERR_INVALID if the loader refuses the
 * snapshot. The caller frees the loader. */
int store_snapshot_add(struct snapshot_writer *writer, struct snapshot_loader *loader, const void *at, size_t len);
int store_snapshot_commit(struct snapshot_writer *writer, struct snapshot_loader *loader);

/* Makes the cursor's state the store's newest snapshot, in one call. Returns ERR_OK, ERR_INVALID or the store's error.
 */
int store_write_snapshot(struct store *store, struct snapshot_cursor *cursor);

#endif
