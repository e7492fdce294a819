/* read.c - one znode as readers see it. Nothing here looks into the tables of the tree. */
#include "proto/base/number.h"
#include "replica/state/internal.h"

uint64_t node_name_id(const struct node *node)
{
    bool elsewhere = !node_is_link(node) && node->more != NULL && node->more->attr.name_id != 0;
    return elsewhere ? node->more->attr.name_id : node->id;
}

static void stat_more(const struct node *node, struct node_stat *stat)
{
    if (node->more == NULL)
        return;
    const struct more_attr *more = &node->more->attr;
    if (!node_is_directory(node) && node_leaf(node)->names != 0)
        stat->names = node_leaf(node)->names;
    stat->ephemeral_owner = more->ephemeral_owner;
    stat->unborn_of = more->unborn_of;
    stat->ttl_ms = more->ttl_ms;
    stat->ttl_from_ns = more->ttl_from_ns;
    if (more->atime_set)
        stat->atime_ns = more->atime_ns;
    if (more->xattrs != NULL && stat->kind == KIND_FILE)
        stat->special = xattr_special(blob_bytes(more->xattrs));
}

static void stat_directory(const struct node *node, struct node_stat *stat)
{
    if (!node_is_directory(node))
        return;
    const struct directory *directory = node_directory(node);
    stat->pzxid = directory->attr.pzxid;
    stat->cversion = directory->attr.cversion;
    stat->container = directory->attr.container;
    stat->data_mtime_ns = directory->attr.data_mtime_ns;
    stat->children = directory->children;
    stat->subdirs = directory->subdirs;
    stat->unborn_children = directory->unborn_children;
    stat->sequence = directory->attr.sequence;
    /* A view may not have the sums yet, and its readers subtract the directory's own data. */
    stat->subtree_bytes = number_max(directory->subtree_bytes, stat->size);
    stat->subtree_nodes = directory->subtree_nodes;
    stat->max_bytes = directory->attr.max_bytes;
    stat->max_nodes = directory->attr.max_nodes;
    stat->partial = directory->listing != LISTING_WHOLE;
}

void node_stat(const struct node *name, struct node_stat *stat)
{
    const struct node *node = node_target(name);
    const struct node_attr *attr = &node->attr;
    *stat = (struct node_stat){
        .id = node->id,
        .parent = name->parent == NULL ? 0 : name->parent->id,
        .names = 1u + attr->links,
        .kind = attr->kind,
        .mode = attr->mode,
        .uid = attr->uid,
        .gid = attr->gid,
        .btime_ns = attr->btime_ns,
        .atime_ns = attr->mtime_ns,
        .mtime_ns = attr->mtime_ns,
        .data_mtime_ns = attr->mtime_ns,
        .ctime_ns = attr->ctime_ns,
        .czxid = attr->czxid,
        .mzxid = attr->mzxid,
        .pzxid = attr->czxid,
        .change_zxid = attr->change_zxid,
        .version = attr->version,
        .aversion = attr->aversion,
        .rewrites = attr->rewrites,
        .size = data_size(attr->data),
        .any_kind = (attr->flags & NODE_ANY_KIND) != 0,
        .no_data = (attr->flags & NODE_NO_DATA) != 0,
        .withheld = (attr->flags & NODE_WITHHELD) != 0,
    };
    stat_more(node, stat);
    stat_directory(node, stat);
}

struct bytes node_name(const struct node *node)
{
    return name_bytes(&node->name, node->attr.name_len);
}

struct data *node_data(const struct node *node)
{
    return node_target(node)->attr.data;
}

struct bytes node_policy(const struct node *node)
{
    return blob_bytes(node_is_directory(node) ? node_directory(node)->attr.policy : NULL);
}

const struct node *node_parent(const struct state *state, const struct node *node)
{
    (void)state;
    return node->parent;
}

uint64_t node_parent_id(const struct node *node)
{
    return node->parent == NULL ? 0 : node->parent->id;
}

bool node_is_under_quota(const struct node *node)
{
    for (; node != NULL; node = node->parent) {
        const struct directory_attr *attr = node_is_directory(node) ? &node_directory(node)->attr : NULL;
        if (attr != NULL && (attr->max_bytes != 0 || attr->max_nodes != 0))
            return true;
    }
    return false;
}

const struct node *node_first_child(const struct node *node)
{
    return node_is_directory(node) ? node_directory(node)->first : NULL;
}

const struct node *node_next_sibling(const struct node *node)
{
    return node->next;
}

const struct node *node_previous_sibling(const struct node *node)
{
    return node->prev;
}

struct bytes node_xattrs(const struct node *name)
{
    const struct node *node = node_target(name);
    return blob_bytes(node->more == NULL ? NULL : node->more->attr.xattrs);
}

bool node_xattr_at(const struct node *node, size_t index, struct bytes *name, struct bytes *value)
{
    struct bytes packed = node_xattrs(node);
    for (size_t i = 0; xattr_next(&packed, name, value); i++)
        if (i == index)
            return true;
    return false;
}

bool node_xattr(const struct node *node, struct bytes name, struct bytes *value)
{
    return xattr_find(node_xattrs(node), name, value);
}

void directory_place_of(const struct node *directory, struct directory_place *place)
{
    const struct node_attr *attr = &directory->attr;
    *place = (struct directory_place){directory->id, node_parent_id(directory), attr->mode, attr->uid, attr->gid};
}

uint64_t state_nodes(const struct state *state)
{
    return node_directory(state->root)->subtree_nodes;
}
