#include "replica/zk/watch/moves.h"

/* Returns whether a creation brings a znode whose stat is older than the entry, such as by a hard link or an import. */
static bool brings_old_znode(const struct state *state, const struct change *change)
{
    const struct node *node = state_node(state, change->id);
    struct node_stat stat = {0};
    if (node)
        node_stat(node, &stat);
    return node && stat.czxid != state_zxid(state);
}

void moves_note(struct moves *moves, const struct state *state, const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        uint64_t *zxid = &moves->zxids[change->id % MOVES_SLOTS];
        if (change->kind == CHANGE_CREATE && change->reshaped) { /* The znode keeps its name under a new id. */
            const uint64_t old = moves->zxids[change[-1].id % MOVES_SLOTS];
            *zxid = old > *zxid ? old : *zxid;
        } else if (change->kind == CHANGE_RENAME ||
                   (change->kind == CHANGE_CREATE && brings_old_znode(state, change))) {
            *zxid = changes->zxid;
        }
    }
}

/* A new name changes both the znode and its directory. That test also serves for the time before the table began. */
bool moves_since(const struct moves *moves, const struct state *state, const struct node *node, uint64_t seen)
{
    struct node_stat stat, above;
    node_stat(node, &stat);
    for (; (node = node_parent(state, node)); stat = above) {
        node_stat(node, &above);
        const bool is_listed = moves->unknown_until > seen || moves->zxids[stat.id % MOVES_SLOTS] > seen;
        if (is_listed && stat.change_zxid > seen && above.pzxid > seen)
            return true;
    }
    return false;
}
