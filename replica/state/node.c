#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/node.h"

struct node *node_new(uint64_t id, unsigned kind)
{
    struct node *node = mem_new(sizeof *node);
    node->id = id;
    node->attr.kind = kind & KIND_BITS;
    if (kind == KIND_DIRECTORY)
        node_need_more(node);
    return node;
}

void node_free(struct node *node)
{
    data_unref(node->attr.data);
    name_free(&node->name, node->attr.name_len);
    if (node->more != NULL) {
        more_unref(&node->more->attr);
        if (node_is_directory(node))
            blob_unref(node_directory(node)->attr.policy);
    }
    free(node->more);
    free(node);
}

struct node *node_of(const struct link *by_id)
{
    return by_id == NULL ? NULL : CONTAINER_OF(by_id, struct node, by_id);
}

bool node_is_directory(const struct node *node)
{
    return node->attr.kind == KIND_DIRECTORY;
}

bool node_is_link(const struct node *node)
{
    return node->attr.kind == KIND_LINK;
}

struct directory *node_directory(const struct node *node)
{
    assert(node_is_directory(node));
    return CONTAINER_OF(node->more, struct directory, more);
}

struct leaf *node_leaf(const struct node *node)
{
    assert(!node_is_directory(node) && node->more != NULL);
    return CONTAINER_OF(node->more, struct leaf, more);
}

struct more *node_need_more(struct node *node)
{
    if (node->more != NULL)
        return node->more;
    if (node_is_directory(node)) {
        struct directory *directory = mem_new(sizeof *directory);
        directory->subtree_nodes = 1;
        node->more = &directory->more;
    } else {
        struct leaf *leaf = mem_new(sizeof *leaf);
        hook_init(&leaf->links);
        node->more = &leaf->more;
    }
    node->more->node = node;
    hook_init(&node->more->owned);
    hook_init(&node->more->unborn);
    return node->more;
}

bool more_is_plain(const struct more_attr *more)
{
    return more->ephemeral_owner == 0 && more->unborn_of == 0 && more->ttl_ms == 0 && !more->atime_set &&
           more->overwritten == 0 && more->xattrs == NULL && more->acl == NULL && more->name_id == 0;
}

void more_ref(const struct more_attr *more)
{
    blob_ref(more->xattrs);
    blob_ref(more->acl);
}

void more_unref(const struct more_attr *more)
{
    blob_unref(more->xattrs);
    blob_unref(more->acl);
}

void node_trim(struct node *node)
{
    if (node->more == NULL || node_is_directory(node) || !more_is_plain(&node->more->attr) ||
        !hook_alone(&node_leaf(node)->links) || node_leaf(node)->names != 0)
        return;
    free(node->more);
    node->more = NULL;
}

void node_set_data(struct node *node, struct data *data)
{
    data_unref(node->attr.data);
    node->attr.data = data;
    if (data != NULL && data_size(data) == 0) {
        data_unref(data);
        node->attr.data = NULL;
    }
}

void name_set(union name *name, struct bytes from)
{
    memset(name, 0, sizeof *name);
    if (from.len >= NAME_NEAR_BYTES)
        name->far = blob_new(from.at, from.len);
    else if (from.len > 0)
        memcpy(name->near, from.at, from.len);
}

struct bytes name_bytes(const union name *name, uint8_t len)
{
    return len >= NAME_NEAR_BYTES ? blob_bytes(name->far) : (struct bytes){name->near, len};
}

void name_free(union name *name, uint8_t len)
{
    if (len >= NAME_NEAR_BYTES)
        blob_unref(name->far);
}

uint32_t node_children(const struct node *node)
{
    return node_is_directory(node) ? node_directory(node)->children : 0;
}

bool node_is_unborn(const struct node *node)
{
    return node->more != NULL && node->more->attr.unborn_of != 0;
}

uint64_t node_touched_zxid(const struct node *node)
{
    return node_is_directory(node) ? node_directory(node)->touched_zxid : node->attr.change_zxid;
}

/* --- hard links --- */

struct node *node_target(const struct node *node)
{
    return node_is_link(node) ? node_leaf(node)->target : (struct node *)node;
}

static struct node *node_of_links(const struct hook *links)
{
    return CONTAINER_OF(links, struct leaf, links)->more.node;
}

struct node *node_oldest_link(const struct node *node)
{
    return node->attr.links == 0 ? NULL : node_of_links(node_leaf(node)->links.next);
}

const struct node *node_next_name(const struct node *name)
{
    const struct node *node = node_target(name);
    if (name == node)
        return node_oldest_link(node);
    const struct hook *next = node_leaf(name)->links.next;
    return next == &node_leaf(node)->links ? NULL : node_of_links(next);
}

/* New ones are the youngest: only one whose removal is undone is looked for its place. */
void node_list_link(struct node *link)
{
    struct node *target = node_leaf(link)->target;
    node_need_more(target);
    struct hook *list = &node_leaf(target)->links, *before = list;
    while (before->prev != list && node_of_links(before->prev)->id > link->id)
        before = before->prev;
    hook_insert(&node_leaf(link)->links, before);
    target->attr.links++;
}

void node_unlist_link(struct node *link)
{
    hook_remove(&node_leaf(link)->links);
    node_leaf(link)->target->attr.links--;
}

uint64_t node_last_change(const struct node *node)
{
    uint64_t itself = node->attr.change_zxid;
    uint64_t children = node_is_directory(node) ? node_directory(node)->attr.pzxid : 0;
    return itself > children ? itself : children;
}
