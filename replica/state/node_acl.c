/* node_acl.c - stores the ACL list of a znode. */
#include "replica/state/base/acl_index.h"
#include "replica/state/node.h"

/* The length includes the NUL. */
static const struct bytes open_list = {"\037world:anyone", sizeof "\037world:anyone"};

bool access_is_open(struct bytes acl)
{
    return bytes_equal(acl, open_list);
}

struct bytes node_acl(const struct node *name)
{
    const struct node *node = node_target(name);
    if (node->attr.flags & NODE_OPEN)
        return open_list;
    return blob_bytes(node->more == NULL ? NULL : node->more->attr.acl);
}

static struct blob *own_list(const struct node *node)
{
    return node->more == NULL ? NULL : node->more->attr.acl;
}

void access_share(struct node *node, const struct node *like)
{
    struct blob *own = own_list(node), *other = own_list(like);
    if (own == NULL || other == NULL || own == other || !bytes_equal(blob_bytes(own), blob_bytes(other)))
        return;
    node->more->attr.acl = blob_ref(other);
    blob_unref(own);
}

void access_set(struct node *node, struct bytes acl, const struct node *like)
{
    bool open = access_is_open(acl);
    node->attr.flags = (open ? node->attr.flags | NODE_OPEN : node->attr.flags & (NODE_FLAGS - NODE_OPEN)) & NODE_FLAGS;
    if (node->more != NULL) {
        blob_unref(node->more->attr.acl);
        node->more->attr.acl = NULL;
    }
    if (open || acl.len == 0)
        return;
    node_need_more(node)->attr.acl = acl_blob_new(acl);
    access_share(node, like);
}
