#include "replica/state/ancestry.h"

#include "proto/base/number.h"
#include "replica/state/internal.h"

enum {
    PIVOT_LEVELS = 16,              /* A new pivot is this far above the directory that needs it. */
    NEAR_LEVELS = 2 * PIVOT_LEVELS, /* A pivot that is further away than this is replaced. */
    SHORT_PATH_BYTES = 2 * NEAR_LEVELS
};

/* No tree comes near this room, and sums of such numbers cannot overflow. */
#define UNLIMITED (INT64_MAX / 4)

/* Adds to the sums from a directory upwards, and stops before `end`. */
static void add_weight(struct node *directory, const struct node *end, int64_t bytes, int64_t nodes)
{
    for (struct node *node = directory; node != end; node = node->parent) {
        node_directory(node)->subtree_bytes += (uint64_t)bytes;
        node_directory(node)->subtree_nodes += (uint64_t)nodes;
    }
}

void ancestry_flush(struct state *state)
{
    struct ancestry *ancestry = &state->ancestry;
    if (ancestry->pivot == NULL && ancestry->directory == NULL)
        return;
    if (ancestry->pivot != NULL && (ancestry->bytes != 0 || ancestry->nodes != 0))
        add_weight(ancestry->pivot->parent, NULL, ancestry->bytes, ancestry->nodes);
    *ancestry = (struct ancestry){0};
}

void ancestry_before_change(struct state *state, const struct node *node)
{
    if (node == state->ancestry.pivot || node == state->ancestry.directory || node_children(node) > 0)
        ancestry_flush(state);
}

static int64_t narrow(int64_t room, uint64_t max, uint64_t used)
{
    const int64_t left = (int64_t)number_min(max, UNLIMITED) - (int64_t)used;
    return max != 0 && left < room ? left : room;
}

static void set_pivot(struct ancestry *ancestry, struct node *pivot)
{
    ancestry->pivot = pivot;
    ancestry->room_bytes = ancestry->room_nodes = UNLIMITED;
    for (const struct node *node = pivot->parent; node != NULL; node = node->parent) {
        const struct directory *above = node_directory(node);
        ancestry->depth++;
        ancestry->room_bytes =
            narrow(ancestry->room_bytes, above->attr.max_bytes, above->subtree_bytes - data_size(node->attr.data));
        ancestry->room_nodes = narrow(ancestry->room_nodes, above->attr.max_nodes, above->subtree_nodes - 1);
    }
}

struct node *ancestry_pivot(struct state *state, const struct node *directory)
{
    struct ancestry *ancestry = &state->ancestry;
    struct node *candidate = NULL;
    for (int level = 0; level < NEAR_LEVELS && directory != NULL; level++, directory = directory->parent) {
        if (directory == ancestry->pivot)
            return ancestry->pivot;
        if (level == PIVOT_LEVELS)
            candidate = directory->parent;
    }
    if (ancestry->pivot != NULL)
        ancestry_flush(state);
    if (directory != NULL)
        set_pivot(ancestry, candidate);
    return ancestry->pivot;
}

struct node *ancestry_find(struct state *state, struct where at, int *code)
{
    struct ancestry *ancestry = &state->ancestry;
    struct where above = {.id = at.id};
    struct bytes last;
    if (at.path.len < SHORT_PATH_BYTES)
        return tree_find(state, at, code);
    path_split(at.path, &above.path, &last);
    if (ancestry->directory == NULL || ancestry->path.id != at.id || !bytes_equal(ancestry->path.path, above.path)) {
        ancestry->path = above;
        ancestry->directory = tree_find(state, above, code);
    }
    return ancestry->directory == NULL ? NULL : tree_find_below(state, ancestry->directory, last, code);
}

uint32_t ancestry_depth(struct state *state, const struct node *directory)
{
    const struct node *pivot = ancestry_pivot(state, directory);
    uint32_t depth = state->ancestry.depth;
    for (; directory != pivot && directory->parent != NULL; directory = directory->parent)
        depth++;
    return depth;
}

void ancestry_add_weight(struct state *state, struct node *directory, int64_t bytes, int64_t nodes)
{
    struct ancestry *ancestry = &state->ancestry;
    const struct node *pivot = ancestry_pivot(state, directory);
    add_weight(directory, pivot == NULL ? NULL : pivot->parent, bytes, nodes);
    if (pivot == NULL)
        return;
    ancestry->bytes += bytes;
    ancestry->nodes += nodes;
    ancestry->room_bytes -= bytes;
    ancestry->room_nodes -= nodes;
}
