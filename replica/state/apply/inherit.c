#include "replica/state/apply/inherit.h"

#include "replica/state/apply/apply_internal.h"
#include "replica/state/apply/long_name.h"

const struct node *inherit_find_backup(const struct apply *apply, const struct node *directory, uint64_t backup_id)
{
    const struct node *backup = backup_id == 0 ? NULL : tree_node(apply->state, backup_id);
    return backup != NULL && backup->parent == directory && apply_may_take(apply, backup) == ERR_OK ? backup : NULL;
}

/* The ephemeral owner is inherited only from a ZooKeeper client, because a mount tracks its ephemerals by id. */
struct inheritance inheritance_of(const struct apply *apply, const struct node *name)
{
    if (name == NULL || apply->state->version < STATE_VERSION_NAME_RIGHTS)
        return (struct inheritance){0};
    const struct node *node = node_target(name);
    struct inheritance inheritance = {.acl = node_acl(node), .any_kind = (node->attr.flags & NODE_ANY_KIND) != 0};
    if (node->more == NULL)
        return inheritance;
    const uint64_t owner = node->more->attr.ephemeral_owner;
    inheritance.ephemeral_owner = owner != 0 && session_find(apply->state, owner)->ids != NULL ? owner : 0;
    inheritance.ttl_ms = node->more->attr.ttl_ms;
    if (apply->state->version >= STATE_VERSION_LONG_NAMES)
        inheritance.long_name = node_long_name(node);
    return inheritance;
}

static void inherit_lifetime(struct apply *apply, struct node *file, const struct inheritance *inheritance)
{
    const bool has_own = file->more != NULL && (file->more->attr.ephemeral_owner != 0 || file->more->attr.ttl_ms > 0);
    if (has_own || (inheritance->ephemeral_owner == 0 && inheritance->ttl_ms == 0))
        return;
    lifetime_unindex(apply->state, file);
    struct more_attr *more = &node_need_more(file)->attr;
    more->ephemeral_owner = inheritance->ephemeral_owner;
    more->ttl_ms = inheritance->ttl_ms;
    const bool by_stamp = apply->state->version >= STATE_VERSION_INHERITED_TTL;
    more->ttl_from_ns = inheritance->ttl_ms == 0 ? 0 : by_stamp ? apply->state->stamp_ns : apply->now_ns;
    lifetime_index(apply->state, file);
}

/* The long name belongs to the position in the tree and gives no access, so inheriting it needs no right to the
 * file. */
static void inherit_long_name(struct node *name, const struct inheritance *inheritance)
{
    if (name->attr.kind == KIND_FILE && name->attr.links == 0)
        long_name_store(name, inheritance->long_name, bytes_of_text(""));
}

/* A file with several names inherits nothing, because the list and the lifetime would apply to its other names too. */
void inherit(struct apply *apply, struct node *name, const struct inheritance *inheritance)
{
    inherit_long_name(name, inheritance);
    if (inheritance->acl.len == 0 || name->attr.kind != KIND_FILE || name->attr.links > 0 || node_acl(name).len > 0)
        return;
    access_set(name, inheritance->acl, name->parent);
    if (inheritance->any_kind)
        name->attr.flags |= NODE_ANY_KIND;
    inherit_lifetime(apply, name, inheritance);
}

/* A rename needs no right to the file. Without this check a user could open another user's file to a client. */
void inherit_by_rename(struct apply *apply, struct node *name, const struct inheritance *inheritance,
                       const struct host_user *user)
{
    const bool owns = user->root != 0 && (user->uid == 0 || user->uid == node_target(name)->attr.uid);
    if (inheritance->acl.len > 0 && owns && apply_may(apply, name, ACL_ADMIN) == ERR_OK)
        inherit(apply, name, inheritance);
    else
        inherit_long_name(name, inheritance);
}
