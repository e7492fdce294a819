/*
 * ancestry.h - remembers, for the time of one entry, what lies above a deep directory.
 *
 * An operation walks from its directory to the root several times: for the depth, the quotas, the subtree sums and the
 * sender's rights. The operations of a multi mostly work in one place. So a directory a little above that place becomes
 * the pivot, and the walks end there. The results of entries do not depend on any of this.
 *
 * The subtree sums of the directories above the pivot are out of date until ancestry_flush.
 */
#ifndef PACT_ANCESTRY_H
#define PACT_ANCESTRY_H

#include "proto/request.h"

struct node;
struct state;

struct ancestry {
    struct node *pivot;             /* If this is NULL, the fields up to `others` are zero. */
    uint32_t depth;                 /* of the pivot */
    int64_t room_bytes, room_nodes; /* what the quotas above the pivot still allow; negative if one is exceeded */
    int64_t bytes, nodes;           /* what the sums above the pivot still lack */
    /* The rights of the entry's sender at the pivot, filled in on first use. */
    struct {
        bool known;
        const struct node *above;
    } grants[2]; /* one for reading, and one for writing */
    struct {
        bool known, reach;
    } others;
    /* The directory of the last long path. The path is borrowed from the entry. */
    struct where path;
    struct node *directory;
};

/* Returns the pivot, which is then at or above the directory. Returns NULL, and flushes, if the directory is NULL or
 * near the root. */
struct node *ancestry_pivot(struct state *state, const struct node *directory);
/* Brings all sums up to date, and forgets everything. */
void ancestry_flush(struct state *state);
/* Call this before a znode moves, is removed, or changes in itself. */
void ancestry_before_change(struct state *state, const struct node *node);

/* These two work like tree_find and tree_depth. The path has passed request_check. */
struct node *ancestry_find(struct state *state, struct where at, int *code);
uint32_t ancestry_depth(struct state *state, const struct node *directory);
/* Adds to subtree_bytes and subtree_nodes of a directory and of all above it. */
void ancestry_add_weight(struct state *state, struct node *directory, int64_t bytes, int64_t nodes);

#endif
