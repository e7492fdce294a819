#include "replica/state/load/pager.h"

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/base/wire.h"
#include "replica/state/load/record_read.h"
#include "replica/state/record.h"

struct pager {
    struct pager_options options;
    struct state *state;
    struct spill *spill;
    int code;
    uint64_t memory;
    uint64_t *listed; /* the ids of the snapshot's nodes that must be in memory, until pager_attach */
    size_t listed_count, listed_capacity;
    uint8_t *body; /* the body of the record that is being written */
    size_t body_capacity;
};

struct pager *pager_new(const struct pager_options *options)
{
    struct pager *pager = mem_new(sizeof *pager);
    pager->options = *options;
    pager->spill = spill_new(options->scratch);
    return pager;
}

void pager_free(struct pager *pager)
{
    if (pager == NULL)
        return;
    spill_free(pager->spill);
    free(pager->listed);
    free(pager->body);
    free(pager);
}

int pager_error(const struct pager *pager)
{
    return spill_error(pager->spill) != ERR_OK ? spill_error(pager->spill) : pager->code;
}

static void fail_with(struct pager *pager, int code)
{
    if (pager->code == ERR_OK)
        pager->code = code;
}

/* --- memory --- */

uint64_t pager_memory(const struct pager *pager)
{
    return pager->memory;
}

uint64_t pager_node_memory(const struct node *node)
{
    enum { OVERHEAD_BYTES = 64 }; /* the overhead of the allocator and the tables */
    const uint64_t bytes = sizeof *node + OVERHEAD_BYTES + node->attr.name_len;
    if (node->more == NULL)
        return bytes;
    return bytes + (node_is_directory(node) ? sizeof(struct directory) : sizeof(struct leaf)) +
           blob_bytes(node->more->attr.xattrs).len + blob_bytes(node->more->attr.acl).len;
}

static void add_memory(struct pager *pager, uint64_t bytes)
{
    pager->memory += bytes;
    if (pager->memory > pager->options.max_memory)
        fail_with(pager, ERR_TOO_BIG);
}

static void count_node(struct pager *pager, const struct node *node)
{
    const size_t content = data_is_absent(node->attr.data) ? 0 : data_size(node->attr.data);
    add_memory(pager, pager_node_memory(node) + content);
}

/* --- paging out --- */

/* Returns whether an entry can reach the node without looking it up. */
static bool is_listed(const struct node *node)
{
    if (node->more == NULL)
        return false;
    const struct more_attr *more = &node->more->attr;
    return node_is_link(node) || node->attr.links > 0 || more->ephemeral_owner != 0 || more->unborn_of != 0 ||
           more->ttl_ms > 0 || (node_is_directory(node) && node_directory(node)->attr.container);
}

static bool keeps_content(const struct pager *pager, const struct node *node)
{
    return node->attr.data == NULL || node->attr.kind == KIND_SYMLINK ||
           pager->options.keeps_content(pager->options.arg, node);
}

static struct spill_sums sums_of(const struct node *node)
{
    if (!node_is_directory(node))
        return (struct spill_sums){.bytes = data_size(node->attr.data), .nodes = 1};
    const struct directory *directory = node_directory(node);
    return (struct spill_sums){directory->subtree_bytes, directory->subtree_nodes, directory->children,
                               directory->subdirs, directory->unborn_children};
}

/* The body is the node's record as a snapshot has it, with or without the content. */
static void write_out(struct pager *pager, const struct node *node)
{
    const uint64_t parent = node->parent == NULL ? 0 : node->parent->id;
    const struct spill_head head = {.keys = {node->id, tree_hash_below(parent, node_name(node)), parent},
                                    .sums = sums_of(node),
                                    .is_directory = node_is_directory(node),
                                    .is_unborn = node_is_unborn(node),
                                    .has_children = tree_reach(node) > 0,
                                    .has_content = keeps_content(pager, node)};
    const struct bytes xattrs = blob_bytes(node->more == NULL ? NULL : node->more->attr.xattrs);
    const struct bytes acl = blob_bytes(node->more == NULL ? NULL : node->more->attr.acl);
    const size_t size = head.has_content ? data_size(node->attr.data) : 0;
    pager->body =
        mem_reserve(pager->body, &pager->body_capacity, RECORD_HEAD_MAX_BYTES + xattrs.len + acl.len + size, 1);
    struct writer out = {pager->body + record_node(node, pager->body)};
    put_bytes(&out, xattrs.at, xattrs.len);
    put_bytes(&out, acl.at, acl.len);
    out.at += data_read(node->attr.data, 0, out.at, size);
    spill_add(pager->spill, &head, (struct bytes){pager->body, (size_t)(out.at - pager->body)});
}

/* Adding or removing a child changes the directory's counts. Paging must not change them, so they are put back. */
static void restore_counts(struct node *node, const struct spill_sums *sums)
{
    struct directory *directory = node_directory(node);
    directory->children = sums->children;
    directory->subdirs = sums->subdirs;
    directory->unborn_children = sums->unborn_children;
}

static void page_out(struct pager *pager, struct node *node)
{
    const struct spill_sums above = sums_of(node->parent);
    write_out(pager, node);
    tree_leave(pager->state, node);
    restore_counts(node->parent, &above);
    tree_forget(pager->state, node);
    node_free(node);
}

/* The depth of the recursion is at most LIMIT_DEPTH. */
static void sweep_below(struct pager *pager, struct node *node)
{
    for (struct node *child = node_is_directory(node) ? node_directory(node)->first : NULL, *next; child != NULL;
         child = next) {
        next = child->next;
        sweep_below(pager, child);
    }
    if (node->parent != NULL && node_first_child(node) == NULL && !is_listed(node) &&
        !pager->options.stays(pager->options.arg, node)) {
        page_out(pager, node);
        return;
    }
    if (!keeps_content(pager, node) && data_size(node->attr.data) > LIMIT_BLOCK_BYTES)
        node_set_data(node, data_absent(data_size(node->attr.data), 0));
    count_node(pager, node);
}

void pager_sweep(struct pager *pager)
{
    pager->memory = 0;
    sweep_below(pager, pager->state->root);
}

/* --- paging in --- */

static struct node *read_in(struct pager *pager, struct spill_head *head)
{
    struct node *node = NULL;
    uint64_t parent;
    size_t head_len;
    const struct bytes body = spill_body(pager->spill, head);
    const int code = head->has_content ? record_read_node(body, &node, &parent, &head_len)
                                       : record_read_node_blank(body, &node, &parent);
    if (code != ERR_OK) {
        fail_with(pager, code);
        return NULL;
    }
    if (node_is_directory(node)) {
        node_directory(node)->subtree_bytes = head->sums.bytes;
        node_directory(node)->subtree_nodes = head->sums.nodes;
        restore_counts(node, &head->sums);
    }
    return node;
}

/* Puts a node into its directory, and finds what else the node refers to. Returns false if any of that is missing. */
static bool enter_node(struct pager *pager, struct node *node, struct node *parent, uint64_t name_hash)
{
    struct state *state = pager->state;
    const struct more_attr *more = node->more == NULL ? &(struct more_attr){0} : &node->more->attr;
    if (parent == NULL || !node_is_directory(parent) ||
        (more->ephemeral_owner != 0 && session_find(state, more->ephemeral_owner) == NULL) ||
        (more->unborn_of != 0 && session_find(state, more->unborn_of) == NULL))
        return false;
    if (node_is_link(node)) {
        node_leaf(node)->target = tree_node(state, more->target);
        if (node_target(node) == NULL || node_is_directory(node_target(node)))
            return false;
    }
    const struct spill_sums above = sums_of(parent);
    if (!tree_adopt(state, node, parent, name_hash))
        return false;
    restore_counts(parent, &above);
    tree_know(state, node);
    lifetime_index(state, node);
    access_share(node, parent);
    return true;
}

/*
 * Pages in a node and the directories above it. Each record is marked `taken` first, so the recursion ends even if the
 * file is corrupt.
 */
static struct node *page_in(struct pager *pager, struct spill_head *head)
{
    struct node *node = pager_error(pager) == ERR_OK ? read_in(pager, head) : NULL;
    if (node == NULL)
        return NULL;
    head->taken = true;
    spill_update(pager->spill, head);
    if (node->id == ROOT_ID) {
        tree_know(pager->state, node);
        lifetime_index(pager->state, node);
    } else if (!enter_node(pager, node, tree_node(pager->state, head->keys[SPILL_BY_PARENT]),
                           head->keys[SPILL_BY_NAME])) {
        node_free(node);
        fail_with(pager, ERR_CORRUPT);
        return NULL;
    }
    count_node(pager, node);
    return node;
}

struct node *pager_find(struct pager *pager, uint64_t id)
{
    struct spill_head head;
    return spill_first(pager->spill, SPILL_BY_ID, id, &head) ? page_in(pager, &head) : NULL;
}

struct node *pager_find_child(struct pager *pager, const struct node *parent, struct bytes name)
{
    struct spill_head head;
    bool found = spill_first(pager->spill, SPILL_BY_NAME, tree_hash_below(parent->id, name), &head);
    for (; found; found = spill_next(pager->spill, SPILL_BY_NAME, &head)) {
        struct node *node = page_in(pager, &head);
        if (node == NULL || (node->parent == parent && bytes_equal(node_name(node), name)))
            return node;
    }
    return NULL;
}

void pager_find_children(struct pager *pager, const struct node *directory)
{
    struct spill_head head;
    bool found = node_children(directory) > 0 && spill_first(pager->spill, SPILL_BY_PARENT, directory->id, &head);
    while (found && page_in(pager, &head) != NULL)
        found = spill_next(pager->spill, SPILL_BY_PARENT, &head);
}

/* --- from a snapshot --- */

void pager_take(struct pager *pager, struct node *node, uint64_t parent)
{
    struct node above = {.id = parent};
    if (is_listed(node) && pager_error(pager) == ERR_OK) {
        pager->listed =
            mem_reserve(pager->listed, &pager->listed_capacity, pager->listed_count + 1, sizeof *pager->listed);
        pager->listed[pager->listed_count++] = node->id;
        add_memory(pager, pager_node_memory(node));
    }
    node->parent = &above;
    if (node_is_directory(node))
        node_directory(node)->subtree_bytes = data_size(node->attr.data);
    write_out(pager, node);
    node_free(node);
}

/* A snapshot has its nodes in no order, so the sums are made when all are there. */
static void sum_below(struct pager *pager, struct spill_head *directory, uint32_t depth)
{
    struct spill_head child;
    if (depth > LIMIT_DEPTH) {
        fail_with(pager, ERR_CORRUPT);
        return;
    }
    bool found = spill_first(pager->spill, SPILL_BY_PARENT, directory->keys[SPILL_BY_ID], &child);
    for (; found && pager->code == ERR_OK; found = spill_next(pager->spill, SPILL_BY_PARENT, &child)) {
        if (child.has_children)
            sum_below(pager, &child, depth + 1);
        directory->sums.bytes += child.sums.bytes;
        directory->sums.nodes += child.sums.nodes;
        directory->sums.children++;
        directory->sums.subdirs += child.is_directory;
        directory->sums.unborn_children += child.is_unborn;
    }
    spill_update(pager->spill, directory);
}

/*
 * Pages in the root and the nodes that must stay in memory. They are sorted by id first, so that each one is simply
 * appended to the state's lists.
 */
static void build_top(struct pager *pager, uint64_t nodes)
{
    struct spill_head root = {0};
    if (spill_first(pager->spill, SPILL_BY_ID, ROOT_ID, &root))
        sum_below(pager, &root, 0);
    if (nodes == 0 || root.keys[SPILL_BY_ID] != ROOT_ID || root.sums.nodes != nodes)
        fail_with(pager, ERR_CORRUPT);
    pager->memory = 0;
    pager->state->root = page_in(pager, &root);
    if (pager->listed_count > 0)
        qsort(pager->listed, pager->listed_count, sizeof *pager->listed, number_compare);
    for (size_t i = 0; i < pager->listed_count && pager_error(pager) == ERR_OK; i++)
        tree_entry(pager->state, pager->listed[i]);
    free(pager->listed);
    pager->listed = NULL;
}

bool pager_attach(struct pager *pager, struct state *state, uint64_t nodes)
{
    pager->state = state;
    state->pager = pager;
    state->page_in = pager_find;
    state->page_in_child = pager_find_child;
    if (state->root == NULL)
        build_top(pager, nodes);
    return pager_error(pager) == ERR_OK;
}
