/* left_out.h - tells the operator which entries `backup --data --before` leaves out. */
#ifndef PACT_LEFT_OUT_H
#define PACT_LEFT_OUT_H

#include "replica/backup/stored_state.h"

/* Prints how many entries the log has after the state, and the request and the author of the first one. No entry is
 * applied, so the function also works for an entry that crashes. */
void left_out_warn(struct store *store, const struct state *state);

#endif
