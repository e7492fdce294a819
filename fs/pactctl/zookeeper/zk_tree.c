#include "fs/pactctl/zookeeper/zk_tree.h"

#include <stdlib.h>
#include <utlist.h>

#include "proto/base/memory.h"

struct jute_list zk_open_acl(void)
{
    static const uint8_t list[] = "\0\0\0\x1f\0\0\0\5world\0\0\0\6anyone";
    return (struct jute_list){1, list, sizeof list - 1};
}

struct jute_list zk_closed_acl(void)
{
    static const uint8_t list[] = "\0\0\0\0\0\0\0\5world\0\0\0\6anyone";
    return (struct jute_list){1, list, sizeof list - 1};
}

/* The root's path is "/" for clients, and "" in the files. */
static struct jute_bytes plain_path(struct jute_bytes path)
{
    return path.len == 1 ? (struct jute_bytes){path.at, 0} : path;
}

struct zk_znode *zk_tree_find(const struct zk_tree *tree, struct jute_bytes path)
{
    struct zk_znode *found;
    path = plain_path(path);
    if (path.len < 0)
        return NULL;
    HASH_FIND(hh, tree->by_path, path.at, (size_t)path.len, found);
    return found;
}

struct jute_bytes zk_path(const char *text)
{
    return (struct jute_bytes){text, (int32_t)strlen(text)};
}

struct jute_bytes zk_parent_path(struct jute_bytes path)
{
    const char *at = path.at;
    int32_t len = path.len;
    while (len > 0 && at[len - 1] != '/')
        len--;
    return (struct jute_bytes){at, len - 1};
}

struct zk_znode *zk_tree_add(struct zk_tree *tree, struct jute_bytes path)
{
    path = plain_path(path);
    struct zk_znode *parent = path.len > 0 ? zk_tree_find(tree, zk_parent_path(path)) : NULL;
    if (path.len < 0 || (path.len > 0 && parent == NULL) || zk_tree_find(tree, path) != NULL)
        return NULL;
    struct zk_znode *znode = mem_new(sizeof *znode);
    znode->path = mem_copy(path.at, (size_t)path.len);
    znode->path_len = (size_t)path.len;
    znode->parent = parent;
    if (parent != NULL)
        DL_APPEND(parent->children, znode);
    HASH_ADD_KEYPTR(hh, tree->by_path, znode->path, znode->path_len, znode);
    return znode;
}

void zk_znode_set_data(struct zk_znode *znode, struct jute_bytes data)
{
    free(znode->data_copy);
    znode->data_copy = mem_copy(data.at, data.len < 0 ? 0 : (size_t)data.len);
    znode->data = (struct jute_bytes){znode->data_copy, data.len};
}

void zk_znode_set_acl(struct zk_znode *znode, const struct jute_list *acl)
{
    free(znode->acl_copy);
    znode->acl_copy = mem_copy(acl->at, acl->len);
    znode->acl = (struct jute_list){acl->count, znode->acl_copy, acl->len};
}

/* --- sessions --- */

struct zk_owner {
    int64_t session;
    struct zk_znode *owned;
    UT_hash_handle hh;
};

bool zk_znode_is_ephemeral(const struct zk_znode *znode)
{
    const int64_t owner = znode->owner;
    return owner != 0 && owner != ZK_OWNER_CONTAINER && (owner & ~ZK_TTL_MAX_MS) != ZK_OWNER_TTL;
}

uint64_t zk_znode_ttl_ms(const struct zk_znode *znode)
{
    return (znode->owner & ~ZK_TTL_MAX_MS) == ZK_OWNER_TTL ? (uint64_t)(znode->owner & ZK_TTL_MAX_MS) : 0;
}

static struct zk_owner *owner_find(const struct zk_tree *tree, int64_t session)
{
    struct zk_owner *found;
    HASH_FIND(hh, tree->owners, &session, sizeof session, found);
    return found;
}

static void owner_drop(struct zk_tree *tree, struct zk_znode *znode)
{
    struct zk_owner *owner = zk_znode_is_ephemeral(znode) ? owner_find(tree, znode->owner) : NULL;
    if (owner == NULL)
        return;
    DL_DELETE2(owner->owned, znode, owned_prev, owned_next);
    if (owner->owned != NULL)
        return;
    HASH_DEL(tree->owners, owner);
    free(owner);
}

void zk_tree_own(struct zk_tree *tree, struct zk_znode *znode, int64_t session)
{
    owner_drop(tree, znode);
    znode->owner = session;
    if (!zk_znode_is_ephemeral(znode))
        return;
    struct zk_owner *owner = owner_find(tree, session);
    if (owner == NULL) {
        owner = mem_new(sizeof *owner);
        owner->session = session;
        HASH_ADD(hh, tree->owners, session, sizeof owner->session, owner);
    }
    DL_APPEND2(owner->owned, znode, owned_prev, owned_next);
}

struct zk_znode *zk_tree_owned(const struct zk_tree *tree, int64_t session)
{
    const struct zk_owner *owner = owner_find(tree, session);
    return owner == NULL ? NULL : owner->owned;
}

static struct zk_session *find_session(const struct zk_tree *tree, int64_t id)
{
    struct zk_session *found;
    HASH_FIND(hh, tree->sessions, &id, sizeof id, found);
    return found;
}

void zk_tree_open_session(struct zk_tree *tree, int64_t id, int32_t timeout_ms)
{
    struct zk_session *session = find_session(tree, id);
    if (id == 0) /* No client can name such a session. */
        return;
    if (session == NULL) {
        session = mem_new(sizeof *session);
        session->id = id;
        HASH_ADD(hh, tree->sessions, id, sizeof id, session);
    }
    session->timeout_ms = timeout_ms;
}

void zk_tree_close_session(struct zk_tree *tree, int64_t id)
{
    struct zk_session *session = find_session(tree, id);
    if (session != NULL)
        HASH_DEL(tree->sessions, session);
    free(session);
}

bool zk_tree_has_session(const struct zk_tree *tree, int64_t id)
{
    return find_session(tree, id) != NULL;
}

bool zk_tree_is_ephemeral(const struct zk_tree *tree, const struct zk_znode *znode)
{
    return zk_znode_is_ephemeral(znode) || (znode->owner != 0 && zk_tree_has_session(tree, znode->owner));
}

/* --- removing --- */

static void znode_free(struct zk_tree *tree, struct zk_znode *znode)
{
    owner_drop(tree, znode);
    HASH_DEL(tree->by_path, znode);
    free(znode->data_copy);
    free(znode->acl_copy);
    free(znode->path);
    free(znode);
}

struct zk_znode *zk_first_leaf(struct zk_znode *znode)
{
    while (znode->children != NULL)
        znode = znode->children;
    return znode;
}

void zk_tree_remove(struct zk_tree *tree, struct zk_znode *znode)
{
    for (bool done = false; !done;) {
        struct zk_znode *leaf = zk_first_leaf(znode);
        done = leaf == znode;
        if (leaf->parent != NULL)
            DL_DELETE(leaf->parent->children, leaf);
        znode_free(tree, leaf);
    }
}

void zk_tree_free(struct zk_tree *tree)
{
    struct zk_znode *root = zk_tree_find(tree, (struct jute_bytes){"", 0});
    if (root != NULL)
        zk_tree_remove(tree, root);
    while (tree->sessions != NULL)
        zk_tree_close_session(tree, tree->sessions->id);
    *tree = (struct zk_tree){0};
}

struct zk_znode *zk_tree_next(const struct zk_tree *tree, const struct zk_znode *znode)
{
    if (znode == NULL)
        return zk_tree_find(tree, (struct jute_bytes){"", 0});
    if (znode->children != NULL)
        return znode->children;
    while (znode != NULL && znode->next == NULL)
        znode = znode->parent;
    return znode == NULL ? NULL : znode->next;
}
