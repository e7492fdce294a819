/* query_view.c - builds a view from the query result for a directory. All input is validated. */
#include "replica/state/internal.h"
#include "replica/view/query_result.h"
#include "replica/view/view_read.h"

/* The counts of children are not copied, because the view counts the children as they are inserted. */
static void set_directory(struct node *node, const struct query_item *item)
{
    const struct node_stat *stat = &item->node.stat;
    node_directory(node)->attr =
        (struct directory_attr){.pzxid = stat->pzxid,
                                .sequence = stat->sequence,
                                .max_bytes = stat->max_bytes,
                                .max_nodes = stat->max_nodes,
                                .data_mtime_ns = stat->data_mtime_ns,
                                .policy = blob_new(item->node.policy.at, item->node.policy.len),
                                .cversion = stat->cversion,
                                .container = stat->container};
}

static void set_more(struct node *node, const struct query_item *item)
{
    const struct node_stat *stat = &item->node.stat;
    struct more_attr *more = &node_need_more(node)->attr;
    more->ephemeral_owner = stat->ephemeral_owner;
    more->unborn_of = stat->unborn_of;
    more->ttl_ms = stat->ttl_ms;
    more->ttl_from_ns = stat->ttl_from_ns;
    more->atime_set = stat->atime_ns != stat->mtime_ns;
    more->atime_ns = more->atime_set ? stat->atime_ns : 0;
    more->xattrs = blob_new(item->node.xattrs.at, item->node.xattrs.len);
}

static struct node *make_node(const struct query_item *item)
{
    const struct node_stat *stat = &item->node.stat;
    const bool closed = !item->node.has_content, directory = stat->kind == KIND_DIRECTORY;
    struct node *node = node_new(stat->id, stat->kind);
    node->attr = (struct node_attr){.czxid = closed && directory ? 0 : stat->czxid, /* as in view_write_passage */
                                    .mzxid = stat->mzxid,
                                    .change_zxid = stat->change_zxid,
                                    .btime_ns = stat->btime_ns,
                                    .mtime_ns = stat->mtime_ns,
                                    .ctime_ns = stat->ctime_ns,
                                    .version = stat->version,
                                    .aversion = stat->aversion,
                                    .uid = stat->uid,
                                    .gid = stat->gid,
                                    .mode = stat->mode & 07777,
                                    .rewrites = stat->rewrites & LIMIT_REWRITES,
                                    .kind = stat->kind & KIND_BITS};
    node->attr.flags = ((stat->any_kind ? NODE_ANY_KIND : 0) | (stat->no_data ? NODE_NO_DATA : 0) |
                        (closed && !directory ? NODE_WITHHELD : 0)) &
                       NODE_FLAGS;
    if (item->node.data.len > 0)
        node->attr.data = data_new(item->node.data.at, item->node.data.len);
    set_more(node, item);
    access_set(node, item->node.acl, node);
    if (directory)
        set_directory(node, item);
    node_trim(node);
    return node;
}

/* Creates the node of a hard link. The result has no id for it, so it gets one above the ids of all znodes. */
static struct node *make_hard_link(const struct state *view, const struct query_item *item)
{
    struct node *node = node_new(LIMIT_NODE_ID + 1 + state_names_here(view), KIND_LINK);
    node_need_more(node)->attr.target = item->node.stat.id;
    return node;
}

static bool is_sane(const struct query_item *item, const struct node *there, bool top)
{
    const struct node_stat *stat = &item->node.stat;
    const size_t most = stat->kind == KIND_SYMLINK ? LIMIT_PATH_BYTES : LIMIT_FILE_BYTES;
    const bool root = top && stat->id == ROOT_ID;
    return item->kind == ITEM_NODE && stat->id > 0 && stat->id <= LIMIT_NODE_ID && item->node.data.len <= most &&
           (root || (stat->id != ROOT_ID && name_check(item->node.name) == ERR_OK)) &&
           (there == NULL || root || (!node_is_directory(there) && there->attr.kind == stat->kind)) &&
           (item->node.acl.len == 0 || acl_check(item->node.acl) == ERR_OK);
}

static int put_item(struct state *view, const struct query_item *item, bool top)
{
    const struct node_stat *stat = &item->node.stat;
    const struct node *there = tree_node(view, stat->id);
    const uint64_t parent = stat->id == ROOT_ID ? 0 : top ? ROOT_ID : stat->parent;
    if (!is_sane(item, there, top))
        return ERR_CORRUPT;
    struct node *node = there == NULL || there == view->root ? make_node(item) : make_hard_link(view, item);
    name_set(&node->name, item->node.name);
    node->attr.name_len = (uint8_t)item->node.name.len;
    return view_put(view, node, parent, stat->names > 1 ? stat->names : 0);
}

int query_view(struct bytes records, uint64_t zxid, struct state **made)
{
    struct state *view = view_new();
    struct query_item item;
    int code = ERR_OK;
    view->zxid = zxid;
    for (bool top = true; code == ERR_OK && query_next_item(&records, &item); top = false)
        code = put_item(view, &item, top);
    if (code == ERR_OK && records.len == 0) {
        *made = view;
        return ERR_OK;
    }
    state_free(view);
    return ERR_CORRUPT;
}
