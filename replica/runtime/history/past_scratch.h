/* past_scratch.h - the scratch file in which a directory of the past is built (replica/state/load/excerpt.h).
 *
 * The file has no name, so it ends with the process. Its last part is in memory, and a small tree never reaches the
 * disk. It fails with ERR_NO_SPACE before it would leave the log less than PAST_DISK_RESERVE_BYTES. */
#ifndef PACT_PAST_SCRATCH_H
#define PACT_PAST_SCRATCH_H

#include <stdatomic.h>

#include "replica/state/base/spill.h"

/* Both arguments are borrowed. Once another thread sets *cancelled, each call fails with ERR_INTERRUPTED. */
struct scratch *past_scratch_new(const char *directory, const atomic_bool *cancelled);
void past_scratch_empty(struct scratch *scratch); /* The next write is at offset 0. */
void past_scratch_free(struct scratch *scratch);  /* NULL is allowed */

#endif
