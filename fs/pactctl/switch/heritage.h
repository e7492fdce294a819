/* heritage.h - what the new state takes over from the replica's former state: the cluster's id, its keys, its limits,
 * and the directories that lead to grants. Those directories keep their ids, so the grants and running mounts stay
 * valid. */
#ifndef PACT_SWITCH_HERITAGE_H
#define PACT_SWITCH_HERITAGE_H

#include <uthash.h>

#include "replica/state/node.h"
#include "replica/state/state.h"

struct kept_directory {
    char *path;        /* as clients see it; "" for the root */
    struct node *node; /* a copy with the id, the owner, the mode, the ACL, the attributes, the policy and the quota */
    bool is_added;     /* ZooKeeper has no such znode. */
    UT_hash_handle hh;
};

struct heritage {
    struct state *state;                /* the new state, which has neither znodes nor sessions yet */
    struct kept_directory *directories; /* by path, and listed with parents first */
    bool was_given_back;                /* ZooKeeper's tree is a successor of the former tree. */
    uint64_t former_zxid;
    uint32_t former_epoch;
    uint64_t tree_limit_bytes; /* 0: not known */
};

/* The former state may be freed afterwards. */
void heritage_take(struct heritage *heritage, const struct state *former, bool was_given_back);
void heritage_free(struct heritage *heritage);
/* Returns whether a tree has more than the directories that a switch keeps. */
bool tree_has_own_data(const struct state *state);
struct kept_directory *heritage_find(const struct heritage *heritage, const char *path);
/* Copies the owner, the mode, the attributes, the policy and the quota of a directory to a new one. */
void heritage_copy_settings(const struct node *from, struct node *to);

#endif
