/* tree_limit.h - how much memory the whole tree may take, as replicated state (state version 12).
 *
 * The tree is counted by a fixed table of costs (node_cost.c), so every replica reaches the same verdict. An entry
 * that would grow the tree past the limit is refused with ERR_TREE_FULL. An entry that does not grow the tree is never
 * refused. Sessions and the table of locks are not counted, since they have limits of their own.
 *
 * A reserve above the limit keeps locks working that need a znode:
 *
 *     a small ephemeral znode, of a session with at most LIMIT_RESERVE_EPHEMERALS    all of the reserve
 *     a small ephemeral znode of another session, a container, op_create.for_lock    the first half
 *
 * So a client that fills the tree with ephemerals or lock files leaves the second half to the others. */
#ifndef PACT_TREE_LIMIT_H
#define PACT_TREE_LIMIT_H

#include "replica/state/state.h"

/* All are bytes, and all are 0 until the first OP_SET_LIMITS. */
struct tree_limit {
    uint64_t set_bytes;     /* by an operator; 0: the default holds */
    uint64_t default_bytes; /* what the member with the least memory has room for; 0: not known */
    uint64_t bytes;         /* in force; 0: none. It is above the default for a tree that was larger than that */
    uint64_t reserve_from;  /* the limit, or the size of the tree when a lower limit was set */
};

struct tree_limit state_tree_limit(const struct state *state);
/* Returns the bytes of memory that the tree counts for. A view does not know them. */
uint64_t state_tree_bytes(const struct state *state);
/* Returns the bytes that are left below the limit, or TREE_ROOM_ANY if there is none. A view has what it was told last.
 */
#define TREE_ROOM_ANY UINT64_MAX
uint64_t state_tree_room(const struct state *state);
/* Returns false if the limit would refuse a write that gives the file this size. A view can tell that too. */
bool tree_has_room_for(const struct state *state, const struct node *file, uint64_t size);
/* Returns the limit that would be in force after `op`. */
uint64_t tree_limit_after(const struct state *state, const struct op_set_limits *op);
/* Returns whether the tree has reached TREE_WARNING_PERCENT of a limit, where 0 is no limit. */
bool tree_is_nearly_full(uint64_t tree_bytes, uint64_t limit_bytes);

#endif
