/* room.h - how much a part of the tree may still grow. A client that is about to send many requests asks for it, so
 * that it can refuse before it has changed anything. */
#ifndef PACT_ROOM_H
#define PACT_ROOM_H

#include "replica/state/state.h"

/* Each is INT64_MAX without a limit, and negative where a limit is exceeded already. */
struct room {
    int64_t bytes, nodes; /* under quotas */
    int64_t tree_bytes;   /* under the limit for the whole tree */
};

#define ROOM_UNLIMITED ((struct room){INT64_MAX, INT64_MAX, INT64_MAX})

/* Narrows *room to what the quota of this znode leaves below it. */
void room_narrow(struct room *room, const struct node_stat *stat);
/* Returns the room for what is below a znode. NULL stands for the place of the root, above which no quota is. */
struct room room_below(const struct state *state, const struct node *node);

#endif
