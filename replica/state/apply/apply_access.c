/* apply_access.c - checks the rights of the session whose entry is being applied, and applies OP_SET_ACL. */
#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

int apply_may(const struct apply *apply, const struct node *node, unsigned perms)
{
    return access_authorize(&apply->actor, node, perms) ? ERR_OK : ERR_ACCESS;
}

int apply_may_take(const struct apply *apply, const struct node *name)
{
    if (!access_may_take(&apply->actor, name))
        return ERR_ACCESS;
    return apply_may(apply, name->parent, ACL_DELETE);
}

int apply_may_take_others(const struct apply *apply, const struct node *name, const struct host_user *user)
{
    if (!apply->actor.name_rights)
        return ERR_OK;
    for (const struct node *other = node_target(name); other != NULL; other = node_next_name(other))
        if (other != name &&
            (apply_may_take(apply, other) != ERR_OK || (user != NULL && !host_user_may_take(user, other))))
            return ERR_ACCESS;
    return ERR_OK;
}

void apply_mode_of_others(struct node *node, uint32_t others)
{
    node->attr.mode = ((node->attr.mode & ~07u) | (node_is_directory(node) ? others : others & 06)) & 07777;
}

int apply_set_acl(struct apply *apply, const struct op_set_acl *op)
{
    int code;
    struct node *node = apply_find(apply, op->at, &code);
    if (node == NULL)
        return code;
    node = node_target(node);
    code = apply_may(apply, node, ACL_ADMIN);
    if (code != ERR_OK)
        return code;
    if (op->aversion != NO_VERSION_CHECK && op->aversion != node->attr.aversion)
        return ERR_BAD_VERSION;
    if (apply->client != NULL && op->acl.len == 0)
        return ERR_INVALID;
    apply_changed(apply, node);
    node->attr.aversion++;
    access_set(node, op->acl, node->parent == NULL ? node : node->parent);
    if (apply->client != NULL && (node->attr.flags & NODE_ANY_KIND) != 0)
        apply_mode_of_others(node, op->others);
    changes_add(apply->changes, CHANGE_ATTR, node);
    apply_result_id(apply, node);
    return ERR_OK;
}
