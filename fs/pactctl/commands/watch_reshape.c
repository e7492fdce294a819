#include "fs/pactctl/commands/watch_reshape.h"

#include "replica/state/apply/changes.h"

/* Returns the znode that has the change's name in a tree, or NULL. *stat is zeroed then. */
static const struct node *find_named(const struct state *state, const struct change *change, struct node_stat *stat)
{
    const struct node *parent = state_node(state, change->parent);
    const struct node *node = parent != NULL ? node_child(state, parent, change->name, strlen(change->name)) : NULL;
    *stat = (struct node_stat){0};
    if (node != NULL)
        node_stat(node, stat);
    return node;
}

void reshape_mark(const struct state *before, const struct state *after, uint64_t top, struct changes *difference)
{
    for (size_t i = 0, count = difference->count; i < count; i++) {
        struct change *change = &difference->list[i];
        struct node_stat was, is;
        if (change->kind != CHANGE_CREATE && change->kind != CHANGE_DELETE)
            continue;
        find_named(before, change, &was);
        if (!was.any_kind || was.children > 0 || was.ephemeral_owner != 0)
            continue;
        const struct node *successor = find_named(after, change, &is);
        change->reshaped = successor != NULL ? is.czxid == was.czxid && is.id > was.id : change->id == top;
        if (change->reshaped && change->kind == CHANGE_CREATE && is.mzxid != was.mzxid)
            changes_add(difference, CHANGE_DATA, successor);
    }
}

const struct change *reshape_find(const struct changes *changes, uint64_t id)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (change->kind == CHANGE_DELETE && change->reshaped && change->id == id)
            return change;
    }
    return NULL;
}
