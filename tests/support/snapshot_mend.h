/* snapshot_mend.h - corrects the digest of a fuzzed snapshot, so that the damage reaches the checks of how the records
 * fit together. */
#ifndef PACT_SNAPSHOT_MEND_H
#define PACT_SNAPSHOT_MEND_H

#include <stddef.h>
#include <stdint.h>

#include "replica/state/snapshot.h"

enum { SNAPSHOT_END_BYTES = RECORD_FRAME_BYTES + 16 };

/* Appends an END record with the correct digest, and returns the new length. The buffer must have room for
 * SNAPSHOT_END_BYTES more. */
size_t snapshot_mend(uint8_t *bytes, size_t len);

#endif
