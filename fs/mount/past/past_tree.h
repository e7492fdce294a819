/* past_tree.h - a read-only copy of a directory's subtree as it was at one moment, built from a replica's answer.
 *
 * Its names are numbered, parents first, and the directory itself is 0. The same answer always gives the same
 * numbers. */
#ifndef PACT_PAST_TREE_H
#define PACT_PAST_TREE_H

#include "replica/view/query_result.h"

struct past_tree;

/* Builds a tree from a copy of the records of a QUERY_PAST with TELL_CONTENT. Returns ERR_OK, and the caller owns one
 * reference; or NO_NODE if the znode was not a directory. */
int past_tree_new(struct bytes records, struct past_tree **tree);
struct past_tree *past_tree_ref(struct past_tree *tree);
void past_tree_unref(struct past_tree *tree); /* NULL is fine */

uint32_t past_tree_names(const struct past_tree *tree);
size_t past_tree_bytes(const struct past_tree *tree); /* the memory that it takes */
/* Returns a checksum that differs between trees with different nodes at their numbers. */
uint64_t past_tree_sum(const struct past_tree *tree);

/* Returns the replica's record of a name in *told, which borrows from the tree. */
void past_tree_get(const struct past_tree *tree, uint32_t at, struct query_item *item);
/* Returns the number of the file's first name, so that hard links share one node. */
uint32_t past_tree_node(const struct past_tree *tree, uint32_t at);
/* Returns the number of the file's next name, or 0 after the last. */
uint32_t past_tree_next_name(const struct past_tree *tree, uint32_t at);
/* Writes the path of a name from the top into `room`. Returns false if it is too long. */
bool past_tree_path(const struct past_tree *tree, uint32_t at, char room[LIMIT_PATH_BYTES], struct bytes *path);
uint32_t past_tree_parent(const struct past_tree *tree, uint32_t at);
/* Returns the number of a directory's child, or 0 if it has none of that name. */
uint32_t past_tree_child(const struct past_tree *tree, uint32_t directory, const char *name);
/* Returns the numbers of a directory's children, sorted by name. */
const uint32_t *past_tree_children(const struct past_tree *tree, uint32_t directory, uint32_t *count);

#endif
