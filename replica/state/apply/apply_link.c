/*
 * apply_link.c - creates hard links and removes names.
 *
 * The oldest name of a znode is stored in the znode's own node. Every other name is a separate link node (internal.h,
 * invariant 7). When the oldest name is removed, the znode moves to the position of the next oldest name, and that link
 * node is freed. The name keeps the id of the link node.
 */
#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

void apply_take_out(struct apply *apply, struct node *node)
{
    int64_t bytes, nodes;
    tree_weight(node, &bytes, &nodes);
    journal_touch(apply->state, node);
    journal_touch(apply->state, node->parent);
    tree_unlink(apply->state, node);
    tree_account(apply->state, node->parent, -bytes, -nodes);
}

/* Moves the znode to the position of its oldest hard link and removes the link node. Clients see no change there. */
static void take_next_place(struct apply *apply, struct node *node)
{
    struct state *state = apply->state;
    struct node *link = node_oldest_link(node), *parent = link->parent;
    int64_t bytes, nodes;
    apply_take_out(apply, node);
    apply_take_out(apply, link);
    lifetime_unindex(state, node);
    node->more->attr.name_id = link->id;
    lifetime_index(state, node);
    tree_remove(state, link);
    tree_place(state, node, parent, node_name(link));
    tree_weight(node, &bytes, &nodes);
    tree_account(state, parent, bytes, nodes);
}

void apply_unlink(struct apply *apply, struct node *node, bool replaced)
{
    struct node *target = node_target(node), *parent = node->parent;
    bool linked = target->attr.links > 0;
    struct change *change = changes_add(apply->changes, CHANGE_DELETE, node);
    if (change != NULL) {
        change->replaced = replaced;
        change->linked = linked;
    }
    apply_children_changed(apply, parent);
    if (linked)
        apply_changed(apply, target);
    if (linked && node == target) {
        take_next_place(apply, node);
        return;
    }
    apply_take_out(apply, node);
    tree_remove(apply->state, node);
}

void apply_remove(struct apply *apply, struct node *node)
{
    while (node->attr.links > 0)
        apply_unlink(apply, node_oldest_link(node), false);
    apply_unlink(apply, node, false);
}

static int may_link(struct apply *apply, const struct node *node, const struct place *place)
{
    if (node_is_directory(node))
        return ERR_NOT_PERMITTED;
    if (node->more != NULL && node->more->attr.unborn_of != 0)
        return ERR_NO_NODE;
    if (place->existing != NULL)
        return ERR_EXISTS;
    if (place->parent->more->attr.ephemeral_owner != 0)
        return ERR_EPHEMERAL_PARENT;
    if (ancestry_depth(apply->state, place->parent) + 1 > LIMIT_DEPTH)
        return ERR_NAME_TOO_LONG;
    if (node->attr.links + 1u >= LIMIT_FILE_NAMES)
        return ERR_TOO_MANY_NAMES;
    if (apply->state->next_id > LIMIT_NODE_ID)
        return ERR_NO_SPACE;
    return quota_check(apply->state, place->parent, NULL, 0, 1);
}

/* Records a new hard link as a change. to_parent and to_name give the oldest name of the znode. */
static void note_link(struct apply *apply, const struct node *link)
{
    const struct node *target = node_target(link);
    struct change *change = changes_add(apply->changes, CHANGE_CREATE, link);
    if (change == NULL)
        return;
    change->linked = true;
    change->to_parent = target->parent->id;
    change->to_name = changes_name(node_name(target));
}

int apply_link(struct apply *apply, const struct op_link *op)
{
    struct place place;
    int code;
    struct node *node = apply_find(apply, op->of, &code);
    if (node == NULL)
        return code;
    node = node_target(node);
    code = apply_may(apply, node, ACL_WRITE); /* The new name could be used to write the file. */
    if (code != ERR_OK)
        return code;
    code = apply_find_place(apply, op->at, &(struct lifetime){0}, &place);
    if (code == ERR_OK)
        code = may_link(apply, node, &place);
    if (code != ERR_OK)
        return code;
    apply_changed(apply, node);
    struct node *link = node_new(apply->state->next_id++, KIND_LINK);
    node_need_more(link)->attr.target = node->id;
    node_leaf(link)->target = node;
    link->attr.change_zxid = apply->state->zxid;
    tree_add(apply->state, link);
    apply_take_place(apply, link, &place);
    note_link(apply, link);
    apply_result_name(apply, link);
    return ERR_OK;
}
