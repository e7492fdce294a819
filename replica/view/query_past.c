#include "replica/view/query_past.h"

#include "replica/state/access/access.h"
#include "replica/state/internal.h"

/* The depth of the recursion is at most LIMIT_DEPTH. */
static const struct node *at_same_path(const struct state *now, const struct node *then)
{
    if (then->parent == NULL)
        return now->root;
    const struct node *directory = at_same_path(now, then->parent);
    return directory == NULL ? NULL : tree_child(now, directory, node_name(then));
}

bool past_successor_allows(const struct state *now, uint64_t principal, const struct node *then)
{
    const struct node *name = principal_may_read_all(now, principal) ? NULL : at_same_path(now, then);
    return name == NULL || node_target(name)->attr.kind != node_target(then)->attr.kind ||
           principal_may_read(now, principal, name);
}

void past_write_way(struct record_queue *queue, const struct state *then, const struct state *now, uint64_t principal,
                    const struct query *query)
{
    int code;
    const struct node *from = tree_node(now, query->way_from), *top = tree_find(then, query->at, &code);
    const struct node *directory = top != NULL ? top : tree_nearest(then, query->at);
    if (directory != NULL && (directory == top || !node_is_directory(directory)))
        directory = directory->parent;
    const uint32_t first = from == NULL ? 0 : tree_depth(from);
    const bool reads_all = principal_may_read_all(now, principal);
    for (uint32_t depth = directory == NULL ? 0 : tree_depth(directory); directory != NULL && depth >= first;
         directory = directory->parent, depth--)
        if (reads_all || principal_grant(then, principal, directory, false) != NULL)
            query_add_way(queue, directory);
}
