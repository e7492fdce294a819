#include "replica/state/walk.h"

void walk_begin(struct state *state, struct walk *walk, const struct node *top, uint32_t depth)
{
    *walk = (struct walk){.next = state->walks, .top = top, .depth = depth};
    state->walks = walk;
}

void walk_end(struct state *state, struct walk *walk)
{
    struct walk **at = &state->walks;
    while (*at != walk)
        at = &(*at)->next;
    *at = walk->next;
}

const struct node *walk_next(struct walk *walk)
{
    const struct node *at = walk->at;
    if (at == NULL) /* The walk is at its start, or the top was deleted. */
        return walk->at = walk->top;
    const struct node *below = walk->below_done || walk->level == walk->depth ? NULL : node_first_child(at);
    walk->below_done = false;
    if (below != NULL) {
        walk->level++;
        return walk->at = below;
    }
    for (; at != walk->top; at = at->parent, walk->level--)
        if (at->next != NULL)
            return walk->at = at->next;
    walk->at = at;
    walk->below_done = true;
    return NULL;
}

/* Moves the walk back to the previous sibling, or to the parent if there is none. Both were already visited. */
static void step_back(struct walk *walk, const struct node *node, uint32_t level)
{
    walk->below_done = node->prev != NULL;
    walk->at = walk->below_done ? node->prev : node->parent;
    walk->level = walk->below_done ? level : level - 1;
}

void walk_leave(struct state *state, const struct node *node)
{
    for (struct walk *walk = state->walks; walk != NULL; walk = walk->next) {
        uint32_t level = walk->level;
        const struct node *at = walk->at;
        for (; at != NULL && at != walk->top && at != node; at = at->parent)
            level--;
        if (at != NULL && at == node && at != walk->top)
            step_back(walk, node, level);
    }
}

void walk_forget(struct state *state, const struct node *node)
{
    for (struct walk *walk = state->walks; walk != NULL; walk = walk->next)
        if (walk->top == node)
            walk->top = walk->at = NULL;
}
