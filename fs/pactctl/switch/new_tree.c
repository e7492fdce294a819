#include "fs/pactctl/switch/new_tree.h"

#include "fs/pactctl/zookeeper/zk_quota.h"
#include "fs/pactctl/zookeeper/zk_values.h"
#include "proto/base/number.h"
#include "replica/state/apply/long_name.h"
#include "replica/zk/convert/short_name.h"

static bool ever_had_children(const struct zk_znode *znode)
{
    return znode->creations > 0 || znode->children != NULL || znode->pzxid != znode->czxid;
}

static enum node_kind kind_for(const struct new_tree *tree, const struct zk_znode *znode)
{
    if (znode->has_settings || ever_had_children(znode) || znode->owner == ZK_OWNER_CONTAINER)
        return KIND_DIRECTORY;
    return znode->data.len > 0 || zk_tree_is_ephemeral(tree->source, znode) ? KIND_FILE : KIND_DIRECTORY;
}

static void copy_stat(const struct zk_znode *znode, struct node_attr *attr)
{
    attr->flags =
        ((znode->parent != NULL ? NODE_ANY_KIND : 0u) | (znode->data.len < 0 ? NODE_NO_DATA : 0u)) & NODE_FLAGS;
    attr->data = znode->data.len > 0 ? data_new(znode->data.at, (size_t)znode->data.len) : NULL;
    attr->czxid = (uint64_t)znode->czxid;
    attr->mzxid = (uint64_t)znode->mzxid;
    attr->change_zxid = number_max(attr->czxid, attr->mzxid);
    attr->btime_ns = zk_time_ns(znode->ctime_ms);
    attr->mtime_ns = attr->ctime_ns = zk_time_ns(znode->mtime_ms);
    attr->version = (uint32_t)znode->version;
    attr->aversion = (uint32_t)znode->aversion;
}

/* ZooKeeper stores the number of creations, but the cversion that it shows also counts the deletions. */
static void copy_counters(const struct zk_znode *znode, struct directory_attr *directory)
{
    *directory = (struct directory_attr){.pzxid = (uint64_t)znode->pzxid,
                                         .sequence = znode->creations,
                                         .cversion = 2 * znode->creations,
                                         .data_mtime_ns = zk_time_ns(znode->mtime_ms),
                                         .reach = znode->height,
                                         .container = znode->owner == ZK_OWNER_CONTAINER,
                                         .had_children = ever_had_children(znode)};
    for (const struct zk_znode *child = znode->children; child != NULL; child = child->next)
        directory->cversion--;
}

static void copy_acl(const struct zk_znode *znode, struct node *node)
{
    uint8_t packed[LIMIT_ACL_BYTES];
    struct bytes acl = {packed, 0};
    zk_pack_acl(znode->acl.count > 0 ? znode->acl : zk_open_acl(), packed,
                &acl.len); /* An empty list admits everybody. */
    access_set(node, acl, node);
    node->attr.mode = zk_mode_of_acl(acl) & (node_is_directory(node) ? ACCESSPERMS : DEFFILEMODE) & ALLPERMS;
}

static void copy_lifetime(const struct new_tree *tree, const struct zk_znode *znode, struct node *node)
{
    if (zk_tree_is_ephemeral(tree->source, znode)) {
        node_need_more(node)->attr.ephemeral_owner = (uint64_t)znode->owner;
    } else if (zk_znode_ttl_ms(znode) > 0) {
        node_need_more(node)->attr.ttl_ms = number_min(zk_znode_ttl_ms(znode), LIMIT_TTL_MS);
        node->more->attr.ttl_from_ns = node->attr.mtime_ns;
    }
}

static void copy_kept_settings(const struct kept_directory *kept, struct node *node)
{
    const bool is_closed = (node->attr.mode & S_IROTH) == 0;
    heritage_copy_settings(kept->node, node);
    if (kept->is_added) {
        node->attr.flags = 0;
        access_set(node, node_acl(kept->node), kept->node);
    } else if (is_closed && node->id != ROOT_ID) {
        node->attr.mode &= ALLPERMS & ~S_IRWXO;
    }
}

/* ZooKeeper's count includes the directory itself. A limit of 0 means no limit to pactd. */
static void copy_settings(const struct new_tree *tree, const struct zk_znode *znode, struct node *node)
{
    struct directory_attr *directory = &node_directory(node)->attr;
    const struct kept_directory *kept = heritage_find(tree->heritage, znode->path);
    directory->had_children |= !directory->container; /* So a client's data never turns the directory into a file. */
    if (kept != NULL)
        copy_kept_settings(kept, node);
    if (!zoo_cfg_is_on(&tree->run->cfg, "enforceQuota"))
        return;
    const struct zk_quota quota = zk_quota_of(tree->source, znode);
    if (quota.znodes >= 0)
        directory->max_nodes = number_max((uint64_t)quota.znodes, 2) - 1;
    if (quota.bytes >= 0)
        directory->max_bytes = number_max((uint64_t)quota.bytes, 1);
}

static void copy_name(const struct zk_znode *znode, struct node *node)
{
    char room[LIMIT_NAME_BYTES];
    const struct bytes full = bytes_of_text(strrchr(znode->path, '/') + 1), name = short_name(full, false, room);
    name_set(&node->name, name);
    node->attr.name_len = (uint8_t)name.len;
    if (name.len != full.len)
        long_name_store(node, full, bytes_of_text(""));
}

static void release_node(struct new_tree *tree)
{
    if (tree->node != NULL)
        node_free(tree->node);
    tree->node = NULL;
}

static const struct node *make_next_node(void *arg)
{
    struct new_tree *tree = arg;
    const struct zk_znode *znode = tree->next;
    release_node(tree);
    if (znode == NULL)
        return NULL;
    tree->next = znode->hh.next;
    struct node *node = tree->node = node_new(znode->id, kind_for(tree, znode));
    copy_stat(znode, &node->attr);
    copy_acl(znode, node);
    copy_lifetime(tree, znode, node);
    if (node_is_directory(node))
        copy_counters(znode, &node_directory(node)->attr);
    if (znode->has_settings)
        copy_settings(tree, znode, node);
    if (znode->parent != NULL) {
        copy_name(znode, node);
        tree->parent.id = znode->parent->id;
        node->parent = &tree->parent;
    }
    tree->tree_bytes += node_cost(node);
    return node;
}

struct snapshot_cursor *new_tree_begin(struct new_tree *tree)
{
    tree->next = tree->source->by_path;
    return snapshot_begin_from(tree->heritage->state, make_next_node, tree);
}

void new_tree_end(struct new_tree *tree, struct snapshot_cursor *cursor)
{
    snapshot_end(cursor);
    release_node(tree);
}
