/* tree_room.h - sets the default limit of the tree (replica/state/tree_limit.h) to the size that fits the member with
 * the least memory, and reports a tree that fills up.
 *
 * Each member reports that size, its room, in its status. The leader lowers the default as soon as any member has less
 * room. It raises the default only once it knows the room of all members, since a silent member may be the smallest. */
#ifndef PACT_TREE_ROOM_H
#define PACT_TREE_ROOM_H

#include <stdio.h>

#include "replica/runtime/loop/runtime.h"
#include "replica/state/tree_limit.h"

/* Starts to watch the process's memory. This comes before the tree is loaded, which may exhaust the memory. */
void tree_room_open(struct replica *replica);
void tree_room_close(struct replica *replica); /* also if it was not opened */

/* Runs in each turn, so that the first default follows the state version at once. */
void tree_room_begin(struct replica *replica);
/* Runs at each tick. */
void tree_room_look(struct replica *replica);
void tree_room_applied(struct replica *replica, const struct entry *entry, const struct result *result);
void tree_room_metrics(const struct replica *replica, FILE *to);

#endif
