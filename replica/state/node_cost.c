/* node_cost.c - the memory that a name in the tree counts for.
 *
 * The costs decide the results of entries, so they are constants and do not follow sizeof: a change needs a new state
 * version. They are those of a 64-bit process with glibc's allocator. tests/unit/test_state_cost.c compares them with
 * measured memory.
 *
 * A hole in a file counts as data, and an ACL list counts for each znode that has it. The tree shares both, but a
 * replica that loads a snapshot needs the memory all the same. The index of an ACL list (acl_index.h) is not counted;
 * it takes 4 bytes for each item. */
#include "replica/state/node.h"

enum {
    NODE_BYTES = 152,
    LEAF_BYTES = 184,      /* struct leaf */
    DIRECTORY_BYTES = 248, /* struct directory */
    TABLE_BYTES = 8,       /* a node's share of the tables by id and by name */
    HEAD_BYTES = 16,       /* before the bytes of a blob, of data and of a block */
    POINTER_BYTES = 8,
    ALIGNMENT_BYTES = 16,
};

/* Returns what an allocation of this size takes of the heap. */
static uint64_t allocation_cost(uint64_t bytes)
{
    return (bytes + POINTER_BYTES + ALIGNMENT_BYTES - 1) / ALIGNMENT_BYTES * ALIGNMENT_BYTES;
}

static uint64_t data_cost(uint64_t bytes)
{
    if (bytes <= LIMIT_BLOCK_BYTES)
        return bytes == 0 ? 0 : allocation_cost(HEAD_BYTES + bytes);
    const uint64_t whole = bytes / LIMIT_BLOCK_BYTES, rest = bytes % LIMIT_BLOCK_BYTES;
    const uint64_t index = allocation_cost(HEAD_BYTES + (whole + (rest > 0)) * POINTER_BYTES);
    return index + whole * allocation_cost(HEAD_BYTES + LIMIT_BLOCK_BYTES) +
           (rest == 0 ? 0 : allocation_cost(HEAD_BYTES + rest));
}

static uint64_t blob_cost(const struct blob *blob)
{
    return blob == NULL ? 0 : allocation_cost(HEAD_BYTES + blob->len + 1);
}

/* A write in place must succeed in a full tree, so its mark alone costs nothing. */
static bool pays_for_leaf(struct more_attr more)
{
    more.overwritten = 0;
    return !more_is_plain(&more);
}

/*
 * The cost must depend only on the node's snapshot record. An empty `struct leaf` may stay allocated, so the attributes
 * decide whether it counts, and not the pointer.
 */
static uint64_t cost_with(const struct node *node, const struct more_attr *more, uint64_t size)
{
    uint64_t cost = allocation_cost(NODE_BYTES) + TABLE_BYTES + data_cost(size);
    if (node->attr.name_len >= NAME_NEAR_BYTES)
        cost += blob_cost(node->name.far);
    if (node_is_directory(node))
        cost += allocation_cost(DIRECTORY_BYTES) + blob_cost(node_directory(node)->attr.policy);
    else if (node_is_link(node))
        cost += 2 * allocation_cost(LEAF_BYTES); /* The target needs a leaf too, to list its links. */
    else if (more != NULL && pays_for_leaf(*more))
        cost += allocation_cost(LEAF_BYTES);
    return more == NULL ? cost : cost + blob_cost(more->xattrs) + blob_cost(more->acl);
}

uint64_t node_cost(const struct node *node)
{
    return cost_with(node, node->more == NULL ? NULL : &node->more->attr, data_size(node->attr.data));
}

uint64_t node_cost_written(const struct node *file, uint64_t size)
{
    struct more_attr born = file->more == NULL ? (struct more_attr){0} : file->more->attr;
    born.unborn_of = 0;
    return cost_with(file, &born, size);
}
