/* store_rig.h - opens a store on a simulated disk, and gives it snapshots. Asserts with cmocka. */
#ifndef PACT_TEST_STORE_RIG_H
#define PACT_TEST_STORE_RIG_H

#include "replica/store/store.h"
#include "tests/support/simdisk.h"

/* The message of the last open. */
extern char store_rig_text[512];

/* Returns the result of store_open. */
int store_rig_open(struct simdisk *sim, const struct store_options *options, struct store **store);
/* Fails the test if the store is refused. */
struct store *store_rig_open_well(struct simdisk *sim, const struct store_options *options);

/* Writes a snapshot whose content is 700 times the low byte of its zxid. */
void store_rig_snapshot(struct store *store, uint64_t zxid);
/* The same for a writer that the test has begun. */
void store_rig_finish_snapshot(struct store *store, struct snapshot_writer *writer, uint64_t zxid);

#endif
