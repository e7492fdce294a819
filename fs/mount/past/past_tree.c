#include "fs/mount/past/past_tree.h"

#include <assert.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

static const uint32_t NOWHERE = UINT32_MAX;

struct name {
    uint64_t id;
    const char *text; /* NUL-terminated. It points into `records`. */
    uint32_t record;  /* The offset of its record. */
    uint32_t parent;
    uint32_t node;            /* The number of the same file's first name. */
    uint32_t next_name;       /* The number of the same file's next name, or 0. */
    uint32_t first, children; /* The range of its children in `sorted`. */
};

struct past_tree {
    _Atomic uint32_t refs;
    uint32_t count;
    uint64_t sum;
    struct name *names;
    uint32_t *sorted; /* The numbers of all names but the top, sorted by parent and name. */
    size_t len;
    char records[];
};

/* --- building --- */

/* Parents come before their children. Returns NOWHERE for a node whose directory was not in the answer. */
static uint32_t find_parent(const struct past_tree *tree, uint64_t id)
{
    uint32_t at = tree->count - 1;
    while (at != NOWHERE && tree->names[at].id != id)
        at = tree->names[at].parent;
    return at;
}

static void add_told(struct past_tree *tree, const struct query_item *item, uint32_t record)
{
    const struct node_stat *stat = &item->node.stat;
    const uint32_t parent = tree->count == 0 ? NOWHERE : find_parent(tree, stat->parent);
    if (tree->count > 0 && (parent == NOWHERE || stat->unborn_of != 0)) /* An unborn file was not visible yet. */
        return;
    tree->names[tree->count] = (struct name){
        .id = stat->id, .text = item->node.name.at, .record = record, .parent = parent, .node = tree->count};
    tree->sum = tree->sum * 31 + stat->id;
    tree->count++;
}

static int compare_places(const void *one, const void *other, void *arg)
{
    const struct past_tree *tree = arg;
    const struct name *a = &tree->names[*(const uint32_t *)one], *b = &tree->names[*(const uint32_t *)other];
    return a->parent != b->parent ? (a->parent < b->parent ? -1 : 1) : strcmp(a->text, b->text);
}

static int compare_files(const void *one, const void *other, void *arg)
{
    const struct past_tree *tree = arg;
    const uint32_t a = *(const uint32_t *)one, b = *(const uint32_t *)other;
    if (tree->names[a].id != tree->names[b].id)
        return tree->names[a].id < tree->names[b].id ? -1 : 1;
    return a < b ? -1 : a > b;
}

static void find_same_files(struct past_tree *tree)
{
    qsort_r(tree->sorted, tree->count - 1, sizeof *tree->sorted, compare_files, tree);
    for (uint32_t i = 1; i < tree->count - 1; i++) {
        struct name *before = &tree->names[tree->sorted[i - 1]];
        struct name *name = &tree->names[tree->sorted[i]];
        if (name->id != before->id)
            continue;
        name->node = before->node;
        before->next_name = tree->sorted[i];
    }
}

static void sort_children(struct past_tree *tree)
{
    qsort_r(tree->sorted, tree->count - 1, sizeof *tree->sorted, compare_places, tree);
    for (uint32_t i = 0; i < tree->count - 1; i++) {
        struct name *parent = &tree->names[tree->names[tree->sorted[i]].parent];
        if (parent->children++ == 0)
            parent->first = i;
    }
}

int past_tree_new(struct bytes records, struct past_tree **made)
{
    struct query_item item;
    size_t count = 0;
    for (struct bytes left = records; query_next_item(&left, &item);)
        count++;
    struct past_tree *tree = malloc(sizeof *tree + records.len);
    assert(tree && records.len < UINT32_MAX);
    *tree = (struct past_tree){.refs = 1, .len = records.len};
    tree->names = mem_array(count + 1, sizeof *tree->names);
    tree->sorted = mem_array(count + 1, sizeof *tree->sorted);
    if (records.len)
        memcpy(tree->records, records.at, records.len);
    struct bytes left = {tree->records, tree->len};
    for (uint32_t record = 0; query_next_item(&left, &item); record = (uint32_t)(tree->len - left.len))
        add_told(tree, &item, record);
    if (tree->count)
        past_tree_get(tree, 0, &item);
    if (!tree->count || item.node.stat.kind != KIND_DIRECTORY) {
        past_tree_unref(tree);
        return ERR_NO_NODE;
    }
    for (uint32_t i = 1; i < tree->count; i++)
        tree->sorted[i - 1] = i;
    find_same_files(tree);
    sort_children(tree);
    *made = tree;
    return ERR_OK;
}

struct past_tree *past_tree_ref(struct past_tree *tree)
{
    atomic_fetch_add(&tree->refs, 1);
    return tree;
}

void past_tree_unref(struct past_tree *tree)
{
    if (!tree || atomic_fetch_sub(&tree->refs, 1) != 1)
        return;
    free(tree->names);
    free(tree->sorted);
    free(tree);
}

/* --- reading it --- */

uint32_t past_tree_names(const struct past_tree *tree)
{
    return tree->count;
}

size_t past_tree_bytes(const struct past_tree *tree)
{
    return sizeof *tree + tree->len + tree->count * (sizeof *tree->names + sizeof *tree->sorted);
}

uint64_t past_tree_sum(const struct past_tree *tree)
{
    return tree->sum;
}

void past_tree_get(const struct past_tree *tree, uint32_t at, struct query_item *item)
{
    const uint32_t record = tree->names[at].record;
    struct bytes left = {tree->records + record, tree->len - record};
    bool whole = query_next_item(&left, item);
    assert(whole);
}

uint32_t past_tree_node(const struct past_tree *tree, uint32_t at)
{
    return tree->names[at].node;
}

uint32_t past_tree_next_name(const struct past_tree *tree, uint32_t at)
{
    return tree->names[at].next_name;
}

bool past_tree_path(const struct past_tree *tree, uint32_t at, char room[LIMIT_PATH_BYTES], struct bytes *path)
{
    size_t from = LIMIT_PATH_BYTES;
    for (; at != 0; at = tree->names[at].parent) {
        const size_t len = strlen(tree->names[at].text), slash = from < LIMIT_PATH_BYTES;
        if (len + slash > from)
            return false;
        if (slash)
            room[--from] = '/';
        from -= len;
        memcpy(room + from, tree->names[at].text, len);
    }
    *path = (struct bytes){room + from, LIMIT_PATH_BYTES - from};
    return true;
}

uint32_t past_tree_parent(const struct past_tree *tree, uint32_t at)
{
    return at ? tree->names[at].parent : 0;
}

uint32_t past_tree_child(const struct past_tree *tree, uint32_t directory, const char *name)
{
    uint32_t count, from = 0;
    const uint32_t *children = past_tree_children(tree, directory, &count);
    for (uint32_t to = count; from < to;) {
        const uint32_t middle = from + (to - from) / 2;
        const int order = strcmp(tree->names[children[middle]].text, name);
        if (!order)
            return children[middle];
        if (order < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return 0;
}

const uint32_t *past_tree_children(const struct past_tree *tree, uint32_t directory, uint32_t *count)
{
    *count = tree->names[directory].children;
    return tree->sorted + tree->names[directory].first;
}
