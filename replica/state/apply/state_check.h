/* state_check.h - checks a state's derived values against the data that they are derived from
 * (replica/state/internal.h, invariants 1, 3, 5, 6). */
#ifndef PACT_STATE_CHECK_H
#define PACT_STATE_CHECK_H

#include "replica/state/state.h"

/* Asserts, in constant time, what must hold between two entries. With PACT_CHECKS, it also runs state_check after a
 * share of the entries. All other functions here take O(size). */
void state_assert_invariants(const struct state *state);

/* Returns NULL, or a static text that says what is wrong. */
const char *state_check(const struct state *state);
const char *lock_check_all(const struct state *state); /* the part of it that is about locks */

/* Returns what state_digest should be, from scratch. */
uint64_t state_digest_recompute(const struct state *state);
uint64_t digest_all_locks(const struct state *state); /* the locks' share of it */

#endif
