/* apply_restore.c - applies OP_RESTORE, which recreates a znode as it was in another ensemble. */
#include "proto/base/number.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

/* Undoes the increment of the parent's cversion, because the restored cversion already counts this child. */
static void forget_creation(struct node *parent, const struct op_create *child)
{
    if (parent != NULL && (!child->any_kind || (parent->attr.flags & NODE_ANY_KIND) != 0))
        node_directory(parent)->attr.cversion--;
}

/* A znode that once had children must stay a directory, so that its sequence counter continues. */
static bool had_children(const struct op_restore *op)
{
    return op->cversion > 0 || op->sequence > 0;
}

static int make_anew(struct apply *apply, const struct op_restore *op)
{
    const struct op_create *create = &op->create;
    bool file = create->data.len > 0 && !create->lifetime.container && !had_children(op);
    enum node_kind suited = file ? KIND_FILE : KIND_DIRECTORY;
    int code = apply_create_as(apply, create, create->any_kind ? suited : create->kind);
    if (code == ERR_OK)
        forget_creation(tree_node(apply->state, apply->result->id)->parent, create);
    return code;
}

/*
 * Sets had_children, so that the directory never becomes a file. A container is left unmarked, because an empty
 * container that once had children would expire before its children are restored.
 */
static void mark_directory(struct node *node)
{
    struct directory_attr *directory = &node_directory(node)->attr;
    directory->had_children |= !directory->container;
}

/* Turns the znode into a directory if it once had children. Returns the znode, or NULL if no ids are left. */
static struct node *suit_history(struct apply *apply, struct node *node, const struct op_restore *op)
{
    if (!had_children(op))
        return node;
    if (!node_is_directory(node) && apply_may_reshape(apply, node))
        node = apply_reshape(apply, node);
    if (node != NULL && node_is_directory(node)) {
        journal_touch(apply->state, node);
        mark_directory(node);
    }
    return node;
}

static bool may_replace(const struct node *node, const struct op_create *create)
{
    if (!create->any_kind)
        return node_is_directory(node) && create->kind == KIND_DIRECTORY;
    return (node->attr.flags & NODE_ANY_KIND) != 0 || node->id == ROOT_ID;
}

/* Mounts follow only the mode. If the new ACL list opens or closes the znode, the mode's bits for others must follow.
 */
static void follow_acl(struct apply *apply, struct node *node, const struct op_create *create)
{
    const unsigned changed = acl_of_everybody(node_acl(node)) ^ acl_of_everybody(create->acl);
    if (apply->state->version < STATE_VERSION_RESTORED_MODES || (node->attr.flags & NODE_ANY_KIND) == 0 ||
        (changed & ACL_READ) == 0)
        return;
    apply_mode_of_others(node, create->mode & 07);
    changes_add(apply->changes, CHANGE_ATTR, node);
}

/* Replaces the data of an existing znode. The other attributes are kept, since a mount may have changed them. */
static int replace(struct apply *apply, struct node *node, const struct op_restore *op)
{
    if (!may_replace(node, &op->create))
        return ERR_EXISTS;
    node = suit_history(apply, node, op);
    if (node == NULL)
        return ERR_NO_SPACE;
    const struct op_create *create = &op->create;
    struct edit edits[] = {{.kind = create->no_data ? EDIT_DROP : EDIT_TRUNCATE},
                           {.kind = EDIT_PUT, .data = create->data}};
    struct op_write write = {
        .at = {.id = node->id}, .version = NO_VERSION_CHECK, .edits = edits, .count = create->data.len > 0 ? 2 : 1};
    const int code = apply_write(apply, &write);
    if (code == ERR_OK)
        follow_acl(apply, tree_node(apply->state, apply->result->id), create);
    return code;
}

static void set_stat(struct node *node, const struct op_restore *op)
{
    node->attr.version = op->version;
    node->attr.aversion = op->aversion;
    node->attr.btime_ns = op->btime_ns;
    node->attr.mtime_ns = op->data_mtime_ns;
    if (!node_is_directory(node))
        return;
    struct directory_attr *directory = &node_directory(node)->attr;
    directory->data_mtime_ns = op->data_mtime_ns;
    directory->cversion = (uint32_t)number_max(directory->cversion, op->cversion);
    directory->sequence = number_max(directory->sequence, op->sequence);
    if (had_children(op))
        mark_directory(node);
}

int apply_restore(struct apply *apply, const struct op_restore *op)
{
    int code = ERR_NO_NODE;
    bool reshapes = apply->reshapes;
    apply->reshapes = true;
    struct node *node = op->replace ? apply_find(apply, op->create.at, &code) : NULL;
    if (node != NULL)
        code = replace(apply, node_target(node), op);
    else if (op->create.at.path.len > 0)
        code = make_anew(apply, op);
    apply->reshapes = reshapes;
    if (code != ERR_OK)
        return code;
    node = tree_node(apply->state, apply->result->id);
    access_set(node, op->create.acl, node->parent == NULL ? node : node->parent);
    set_stat(node, op);
    return ERR_OK;
}
