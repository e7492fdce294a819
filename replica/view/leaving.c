#include "replica/view/leaving.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/hash_table.h"
#include "proto/base/memory.h"
#include "replica/state/internal.h"
#include "replica/view/view_read.h"

struct leaving_node {
    uint64_t id, number;
    UT_hash_handle hh;
};

static bool has(const struct leaving *leaving, uint64_t id)
{
    const struct leaving_node *found;
    HASH_FIND(hh, leaving->nodes, &id, sizeof id, found);
    return found != NULL;
}

/* Changes a directory's listing if it is `from`. Any other znode stays as it is. */
static void change_listing(const struct state *view, uint64_t id, enum listing_state from, enum listing_state to)
{
    const struct node *node = tree_node(view, id);
    if (node != NULL && node_is_directory(node) && node_directory(node)->listing == from)
        node_directory(node)->listing = to;
}

bool leaving_has_room(const struct leaving *leaving, uint64_t id)
{
    return HASH_COUNT(leaving->nodes) < LIMIT_SUBSCRIPTIONS && !has(leaving, id);
}

void leaving_add(struct leaving *leaving, struct state *view, uint64_t id)
{
    assert(leaving_has_room(leaving, id));
    struct leaving_node *node = mem_alloc(sizeof *node);
    *node = (struct leaving_node){.id = id};
    HASH_ADD(hh, leaving->nodes, id, sizeof node->id, node);
    change_listing(view, id, LISTING_WHOLE, LISTING_LEAVING);
    if (leaving->unsent == NULL)
        leaving->unsent = node;
}

void leaving_sent(struct leaving *leaving, uint64_t number)
{
    for (; leaving->unsent != NULL; leaving->unsent = leaving->unsent->hh.next)
        leaving->unsent->number = number;
}

/* A directory that still has all its names is one that the replica goes on sending, or has listed again. */
void leaving_end(struct leaving *leaving, struct state *view, uint64_t number)
{
    assert(leaving->unsent == NULL);
    while (leaving->nodes != NULL && leaving->nodes->number <= number) {
        struct leaving_node *node = leaving->nodes;
        assert(node->hh.prev == NULL);
        change_listing(view, node->id, LISTING_LEAVING, LISTING_WHOLE);
        HASH_DEL(leaving->nodes, node);
        free(node);
    }
}

void leaving_take_listed(const struct leaving *leaving, struct node *directory)
{
    const bool is_leaving = leaving != NULL && has(leaving, directory->id);
    node_directory(directory)->listing = is_leaving ? LISTING_LEAVING : LISTING_WHOLE;
}

/* A listed directory has a subscription of its own, which outlasts that of its parent. */
bool leaving_covers(const struct leaving *leaving, const struct state *view, uint64_t id)
{
    const struct node *node = leaving->nodes != NULL ? tree_node(view, id) : NULL;
    if (node == NULL)
        return false;
    const bool is_listed = node_has_names(node) && !node_is_partial(node);
    return has(leaving, id) || (!is_listed && has(leaving, node_parent_id(node)));
}
