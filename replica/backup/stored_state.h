/* stored_state.h - builds a state from a store without a replica. */
#ifndef PACT_STORED_STATE_H
#define PACT_STORED_STATE_H

#include "replica/state/state.h"
#include "replica/store/store.h"

/* Applies the log to the newest snapshot that loads. Unless `before` is 0, the log must have an entry with that zxid,
 * and the state ends before that entry. Returns ERR_OK, or an error with the cause in `text`. The caller frees *state,
 * even after an error. */
int stored_state_read(struct store *store, uint64_t before, struct state **state, char *text, size_t text_len);

#endif
