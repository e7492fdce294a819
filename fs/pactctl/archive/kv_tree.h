/* kv_tree.h - the znodes that the keys of an export become, and the requests that write them.
 *
 * A key says nothing about who may read it. So unlike an archive, the keys merge into the destination: nothing is
 * deleted, and an existing znode keeps its mode, owner, ACL and grants. */
#ifndef PACT_KV_TREE_H
#define PACT_KV_TREE_H

#include "fs/pactctl/archive/import_trial.h"
#include "fs/pactctl/archive/kv_export.h"
#include "fs/pactctl/tar/tar.h"

struct kv_tree {
    struct kv_znode *znodes; /* An index by path. The destination is first, and a directory precedes its content. */
    uint64_t keys, bytes;    /* These count what is copied. */
    uint64_t leased, errors; /* These count the keys that a message has named. */
    bool needs_replace;      /* kv_tree_merge has met a value that it may not replace. */
};

/* Places the keys below `below`, which is "" or "/a/b". Prints a line for each key that does not arrive whole. The tree
 * borrows from `exported`. */
void kv_tree_build(struct kv_tree *tree, const struct kv_export *exported, const char *below);
void kv_tree_free(struct kv_tree *tree);
/* Returns whether the tree has this name directly below the destination. */
bool kv_tree_has_name(const struct kv_tree *tree, const char *name);
/* Finds the znodes that exist in a trial before its first request. Without `replace`, the requests for an existing
 * value will fail with ERR_EXISTS. */
void kv_tree_merge(struct kv_tree *tree, const struct trial *trial, bool replace);
/* Passes the requests to maker->take, and returns its first code that is not 0. Until kv_tree_merge, only the
 * destination counts as existing. */
int kv_tree_make(struct kv_tree *tree, const struct tar_maker *maker);

#endif
