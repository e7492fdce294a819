/* new_tree.h - turns ZooKeeper's tree into the snapshot of a pending state (replica/state/zk_origin.h).
 *
 * The new znodes are made one at a time, so only one tree is in memory. The result depends neither on a clock nor on
 * the order of ZooKeeper's files, so members with the same zxid need no transfer. */
#ifndef PACT_SWITCH_NEW_TREE_H
#define PACT_SWITCH_NEW_TREE_H

#include "fs/pactctl/switch/heritage.h"
#include "fs/pactctl/switch/switch.h"
#include "fs/pactctl/zookeeper/zk_tree.h"

/* The caller sets the first three fields, and zeros the others. */
struct new_tree {
    struct switch_run *run;
    struct zk_tree *source;
    struct heritage *heritage;

    uint64_t tree_bytes; /* as state_tree_bytes, for the znodes made so far */
    const struct zk_znode *next;
    struct node *node, parent;
};

/* Changes the source into the tree to be stored, gives its znodes their ids, and completes heritage->state. Fills the
 * run's figures. */
void new_tree_plan(struct new_tree *tree);
/* Returns the snapshot of the planned state. The source must have passed zoo_source_check. */
struct snapshot_cursor *new_tree_begin(struct new_tree *tree);
void new_tree_end(struct new_tree *tree, struct snapshot_cursor *cursor);

#endif
