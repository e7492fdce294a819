/* read.c - the tree as readers see it: finding a znode, and visiting all of them. */
#include "proto/base/memory.h"
#include "replica/state/internal.h"

const struct node *state_node(const struct state *state, uint64_t id)
{
    return tree_node(state, id);
}

const struct node *node_child(const struct state *state, const struct node *parent, const void *name, size_t len)
{
    return tree_child(state, parent, (struct bytes){name, len});
}

const struct node *state_find(const struct state *state, struct where at, int *code)
{
    return tree_find(state, at, code);
}

const struct node *state_named(const struct state *state, uint64_t name_id)
{
    const struct branch *named = treap_find(&state->named, name_id);
    if (named != NULL)
        return CONTAINER_OF(named, struct leaf, named)->more.node;
    const struct node *node = tree_entry(state, name_id);
    return node == NULL || node_name_id(node) == name_id ? node : NULL;
}

/* *cursor is the id given last: first the rest of its chain, then the chains after it. */
const struct node *state_each_name(const struct state *state, uint64_t *cursor)
{
    uint64_t position = 0;
    const struct node *node = NULL;
    if (*cursor != 0) {
        const struct node *last = tree_entry(state, *cursor);
        node = last == NULL ? NULL : node_of(last->by_id.next);
        position = table_after(&state->by_id, tree_hash_of(*cursor));
        if (node == NULL && position == 0)
            return NULL;
    }
    while (node == NULL) {
        node = node_of(table_scan(&state->by_id, &position));
        if (node == NULL && position == 0)
            return NULL;
    }
    *cursor = node->id;
    return node;
}

const struct node *state_each_node(const struct state *state, uint64_t *cursor)
{
    const struct node *node = state_each_name(state, cursor);
    while (node != NULL && node_is_link(node))
        node = state_each_name(state, cursor);
    return node;
}
