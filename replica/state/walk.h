/*
 * walk.h - iterates over a znode and its subtree, parents first. Entries may change the tree between two steps.
 *
 * A node that does not move is visited once. A node that moves during the walk may be visited at both places or at
 * neither, as with find(1).
 */
#ifndef PACT_WALK_H
#define PACT_WALK_H

#include "replica/state/internal.h"

struct walk {
    struct walk *next;      /* in state.walks */
    const struct node *top; /* NULL if the top was deleted, which ends the walk */
    const struct node *at;  /* the node visited last, or NULL at the start */
    bool below_done;        /* The subtree of `at` was visited too. */
    uint32_t level, depth;  /* the level of `at` below the top, and the deepest level to visit */
};

void walk_begin(struct state *state, struct walk *walk, const struct node *top, uint32_t depth);
void walk_end(struct state *state, struct walk *walk);
const struct node *walk_next(struct walk *walk); /* Returns the next name, or NULL at the end. */

/* tree.c calls walk_leave before a name leaves its directory, and walk_forget when a node is removed from the tree. */
void walk_leave(struct state *state, const struct node *node);
void walk_forget(struct state *state, const struct node *node);

#endif
