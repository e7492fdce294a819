/* room.h - computes how much a part of the tree may still grow. A client queries this before it sends many requests, so
 * that it can give up before it has changed anything. */
#ifndef PACT_ROOM_H
#define PACT_ROOM_H

#include "replica/state/state.h"

/* Each field is INT64_MAX if there is no limit, and negative if a limit is already exceeded. */
struct room {
    int64_t bytes, nodes; /* under quotas */
    int64_t tree_bytes;   /* under the limit for the whole tree */
};

#define ROOM_UNLIMITED ((struct room){INT64_MAX, INT64_MAX, INT64_MAX})

/* Narrows *room to what the quota of this znode leaves below it. */
void room_narrow(struct room *room, const struct node_stat *stat);
/* Returns the room that is left below a znode. NULL stands for the parent of the root, where no quota applies. */
struct room room_below(const struct state *state, const struct node *node);

#endif
