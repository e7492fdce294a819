#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

static int may_delete(const struct node *name, const struct op_delete *op)
{
    const struct node *node = node_target(name);
    bool directory = node_is_directory(node);
    if (op->expect_id != 0 && node->id != op->expect_id)
        return ERR_NO_NODE;
    if (op->type == DELETE_NOT_DIRECTORY && directory)
        return ERR_IS_DIR;
    if (op->type == DELETE_DIRECTORY && !directory)
        return ERR_NOT_DIR;
    if (node->parent == NULL)
        return ERR_BUSY; /* the root */
    if (op->version != NO_VERSION_CHECK && op->version != node->attr.version)
        return ERR_BAD_VERSION;
    if (op->expect_zxid != 0 && op->expect_zxid != node_last_change(node))
        return ERR_BAD_VERSION;
    return node_children(node) > 0 ? ERR_NOT_EMPTY : ERR_OK;
}

/* Returns the name if the entry's session owns its znode. The end of the session would remove that znode wherever it
 * is, so the session needs no right to the place. */
static struct node *find_owned(const struct apply *apply, struct where at)
{
    int code;
    const uint64_t session = apply->entry->session;
    const bool may_own = apply->actor.name_rights && session_find(apply->state, session)->info.ephemerals > 0;
    struct node *name = may_own ? ancestry_find(apply->state, at, &code) : NULL;
    const struct more *more = name == NULL ? NULL : node_target(name)->more;
    return more != NULL && (more->attr.ephemeral_owner == session || more->attr.unborn_of == session) ? name : NULL;
}

/* Finds the name to remove, and checks the right to do so. */
static int find_removable(struct apply *apply, const struct op_delete *op, struct node **name)
{
    int code;
    *name = find_owned(apply, op->at);
    if (*name != NULL &&
        (op->type != DELETE_UNBORN || node_target(*name)->more->attr.unborn_of == apply->entry->session))
        return ERR_OK;
    if (op->type == DELETE_OWNED || op->type == DELETE_UNBORN)
        return ERR_NO_NODE;
    *name = apply_find(apply, op->at, &code);
    if (*name == NULL)
        return code;
    code = (*name)->parent == NULL ? ERR_OK : apply_may_take(apply, *name);
    return code == ERR_OK && op->at.path.len == 0 ? apply_may_take_others(apply, *name, NULL) : code;
}

static bool has_grant_or_lock(const struct state *state, const struct node *node)
{
    for (size_t i = 0; node_is_directory(node) && i < state->principal_count; i++)
        for (uint32_t k = 0; k < state->principals[i].grant_count; k++)
            if (state->principals[i].grants[k].id == node->id)
                return true;
    return state_lock_zxid(state, node->id) != 0;
}

int apply_delete(struct apply *apply, const struct op_delete *op)
{
    struct node *node;
    int code = find_removable(apply, op, &node);
    if (code == ERR_OK)
        code = may_delete(node, op);
    if (code != ERR_OK)
        return code;
    if (op->type == DELETE_UNUSED && has_grant_or_lock(apply->state, node_target(node)))
        return ERR_BUSY;
    apply_result_id(apply, node);
    if (op->at.path.len == 0)
        apply_remove(apply, node);
    else
        apply_unlink(apply, node, false);
    return ERR_OK;
}
