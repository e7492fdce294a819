/* zk_walk.h - visits the znodes of a state as ZooKeeper's clients see them, parents before children. */
#ifndef PACT_ZK_WALK_H
#define PACT_ZK_WALK_H

#include "replica/state/state.h"

/* All of it is borrowed for one visit. */
struct zk_visit {
    const struct node *node;
    struct node_stat stat;
    char *path; /* "" for the root */
    size_t path_len;
    /* ZooKeeper looks at no mode and at no directory above a znode. So a znode without an ACL gets one that allows
     * what pactd has allowed. */
    struct bytes acl;
};

/* It skips unborn files, and the znodes that no path of a client can name. */
void zk_walk(const struct state *state, void (*visit)(void *arg, const struct zk_visit *visit), void *arg);

#endif
