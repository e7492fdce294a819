/* watch_reshape.h - helps a watch when a ZooKeeper client's znode turns from a file into a directory, or back. The
 * znode then gets a new id, but to the user it stays the same znode. */
#ifndef PACT_WATCH_RESHAPE_H
#define PACT_WATCH_RESHAPE_H

#include "replica/state/state.h"

/* Sets change.reshaped in the difference of two trees, and adds the changes of those znodes' data. A view loses sight
 * of the watched znode `top` when that is reshaped, so its deletion is marked if it may have that cause. */
void reshape_mark(const struct state *before, const struct state *after, uint64_t top, struct changes *difference);
/* Returns the change by which a znode has lost this id, or NULL. */
const struct change *reshape_find(const struct changes *changes, uint64_t id);

#endif
