#include "replica/state/access/room.h"

#include "replica/state/tree_limit.h"

static void narrow_to_limit(int64_t *room, uint64_t limit, uint64_t used)
{
    if (limit != 0 && limit <= INT64_MAX && (int64_t)limit - (int64_t)used < *room)
        *room = (int64_t)limit - (int64_t)used;
}

/* A quota counts neither the directory nor its own data. */
void room_narrow(struct room *room, const struct node_stat *stat)
{
    if (stat->kind != KIND_DIRECTORY)
        return;
    narrow_to_limit(&room->bytes, stat->max_bytes, stat->subtree_bytes - stat->size);
    narrow_to_limit(&room->nodes, stat->max_nodes, stat->subtree_nodes - 1);
}

struct room room_below(const struct state *state, const struct node *node)
{
    struct room room = ROOM_UNLIMITED;
    struct node_stat stat;
    narrow_to_limit(&room.tree_bytes, state_tree_limit(state).bytes, state_tree_bytes(state));
    for (; node != NULL; node = node_parent(state, node)) {
        node_stat(node, &stat);
        room_narrow(&room, &stat);
    }
    return room;
}
