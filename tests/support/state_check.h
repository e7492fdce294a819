/* state_check.h - checks a state's derived values against the data that they are derived from
 * (replica/state/internal.h, invariants 1, 3, 5, 6). Each function takes O(size). */
#ifndef PACT_TESTS_STATE_CHECK_H
#define PACT_TESTS_STATE_CHECK_H

#include "replica/state/state.h"

/* Returns NULL, or a static text that says what is wrong. */
const char *state_check(const struct state *state);
const char *lock_check_all(const struct state *state); /* the part of it that is about locks */

/* Returns what state_digest should be, from scratch. */
uint64_t state_digest_recompute(const struct state *state);
uint64_t digest_all_locks(const struct state *state); /* the locks' share of it */

/* Walks all members in order of id: start with *id = 0. Returns false at the end. */
bool state_next_member(const struct state *state, uint32_t *id, struct member_info *member);

#endif
