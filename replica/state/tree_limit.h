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

/* All fields are in bytes, and are 0 until the first OP_SET_LIMITS. */
struct tree_limit {
    uint64_t set_bytes;     /* set by an operator; 0 means that the default applies */
    uint64_t default_bytes; /* the size that fits the member with the least memory; 0: not known */
    uint64_t bytes;         /* the limit in force, or 0; it exceeds the default if the tree already did */
    uint64_t reserve_from;  /* where the reserve begins: the limit, or the tree's size when a lower limit was set */
};

struct tree_limit state_tree_limit(const struct state *state);
/* Returns the bytes of memory that the tree counts for. A view does not know them. */
uint64_t state_tree_bytes(const struct state *state);
/*
 * Returns the bytes left below the limit, or TREE_ROOM_ANY if there is no limit. A view returns the value that it last
 * received.
 */
#define TREE_ROOM_ANY UINT64_MAX
uint64_t state_tree_room(const struct state *state);
/* Returns false if the limit would refuse a write that gives the file this size. It works on views too. */
bool tree_has_room_for(const struct state *state, const struct node *file, uint64_t size);
/* Returns the limit that would be in force after `op`. */
uint64_t tree_limit_after(const struct state *state, const struct op_set_limits *op);
/* Returns whether the tree has reached TREE_WARNING_PERCENT of a limit, where 0 is no limit. */
bool tree_is_nearly_full(uint64_t tree_bytes, uint64_t limit_bytes);

#endif
