/* loadable.h - finds out whether the snapshot of a state would load, and explains a refusal.
 *
 * A bug that spoils a snapshot does so on every replica. Only the older snapshots and the log can then start one. */
#ifndef PACT_LOADABLE_H
#define PACT_LOADABLE_H

#include "replica/state/state.h"

/* Writes which part of the state's snapshot the loader has refused. `id` is from loader_refused_id. */
void loadable_explain(const struct state *state, uint64_t id, char *text, size_t text_len);
/* Loads a whole copy of the state, and frees that copy. If it returns false, `text` is from loadable_explain. */
bool loadable_check(struct state *state, char *text, size_t text_len);

#endif
