/* room.h - whether the replica takes another link of a key: the rule is in replica/state/access/share.h. */
#ifndef PACT_ROOM_H
#define PACT_ROOM_H

#include "replica/runtime/loop/runtime.h"

/* Returns whether there is room for another link with the key of this name, and reports a refusal in the log. */
bool room_for_link(struct replica *replica, uint64_t key);
/* Counts a principal's link that has come up, or has gone down. */
void room_count_link(struct replica *replica, uint64_t principal, bool up);

#endif
