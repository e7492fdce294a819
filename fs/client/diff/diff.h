/* diff.h - compares two trees. */
#ifndef PACT_DIFF_H
#define PACT_DIFF_H

#include "replica/state/state.h"

/* The difference between two trees as changes, in an order that can be carried out: renames, deletes from the leaves
 * up, creates from the root down, data, attributes. */
void state_diff(const struct state *before, const struct state *after, struct changes *changes);

#endif
