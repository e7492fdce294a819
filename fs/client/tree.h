/* tree.h - the client's copy of the tree: entries applied in place, snapshots loaded beside it and exchanged. */
#ifndef PACT_TREE_H
#define PACT_TREE_H

#include "fs/client/ranked_lock.h"
#include "proto/codec.h"
#include "replica/state/state.h"

struct tree {
    struct rwlock lock; /* one thread changes the tree, others read; the writer goes first */
    struct state *state;
    struct arena *arena;            /* of the entry being applied */
    struct snapshot_loader *loader; /* NULL: no snapshot is being loaded */
    uint64_t nodes;                 /* znodes the snapshot will have */
};

void tree_open(struct tree *tree);
void tree_close(struct tree *tree);

/* Applies an encoded entry; *entry borrows from the tree's arena until the next. ERR_OK with *known true: it was
 * applied before, and result and changes are untouched. Else what decode_entry says. */
int tree_apply(struct tree *tree, struct bytes encoded, struct entry *entry, struct result *result,
               struct changes *changes, bool *known);

void tree_load_begin(struct tree *tree, uint64_t nodes);
int tree_load(struct tree *tree, struct bytes chunk);
int tree_load_end(struct tree *tree, struct state **loaded); /* the caller's, for tree_exchange */
/* Puts another tree in the place of the present one, which is the caller's then. */
struct state *tree_exchange(struct tree *tree, struct state *loaded);
void tree_load_stop(struct tree *tree);

#endif
