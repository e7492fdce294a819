/* zk_tree.h - a ZooKeeper's znodes, as `pactctl import` has read them from its files or from a living server. */
#ifndef PACT_ZK_TREE_H
#define PACT_ZK_TREE_H

#include <uthash.h>

#include "proto/jute.h"
#include "proto/limits.h"

/* What the snapshot writes for the owner of a container, and the upper bytes of that of a znode with a TTL. */
#define ZK_OWNER_CONTAINER INT64_MIN
#define ZK_OWNER_TTL       ((int64_t)0xff00000000000000u)
#define ZK_TTL_MAX_MS      0xffffffffff

/* What has become of a znode since it was read before. */
enum zk_fate { ZK_NEW, ZK_SAME, ZK_CHANGED, ZK_GONE };

struct zk_znode {
    char *path; /* "/a/b"; the root: "" */
    size_t path_len;
    struct zk_znode *parent, *children, *prev, *next; /* children and siblings as they came */
    enum zk_fate fate;
    struct jute_bytes data; /* borrowed from a file that was read, or from `data_copy` */
    struct jute_list acl;
    void *data_copy, *acl_copy; /* freed with it; NULL: none */
    int64_t czxid, mzxid, pzxid, ctime_ms, mtime_ms;
    int32_t version, aversion;
    int32_t creations; /* of children, ever: what ZooKeeper keeps as cversion, and takes for sequential names */
    int64_t owner;     /* a session, or one of the above; 0: none */
    uint32_t child_count;
    struct zk_znode *owned_prev, *owned_next; /* of the same owner, if it is a session */
    UT_hash_handle hh;                        /* by path */
};

/* Zero-initialise it. */
struct zk_tree {
    struct zk_znode *by_path;
    struct zk_owner *owners; /* sessions with ephemerals, by id */
    int64_t zxid;            /* of the newest transaction in it */
};

/* NULL: there is none. */
struct zk_znode *zk_tree_find(const struct zk_tree *tree, struct jute_bytes path);
/* A new znode, zeroed but for its place. NULL: it is there already, or its parent is not. */
struct zk_znode *zk_tree_add(struct zk_tree *tree, struct jute_bytes path);
/* Takes copies. */
void zk_znode_set_data(struct zk_znode *znode, struct jute_bytes data);
void zk_znode_set_acl(struct zk_znode *znode, const struct jute_list *acl);
/* Says whose it is. */
void zk_tree_own(struct zk_tree *tree, struct zk_znode *znode, int64_t owner);
/* Whether it goes with a session. */
bool zk_znode_is_ephemeral(const struct zk_znode *znode);
/* One of those that go with a session; NULL: there is none. */
struct zk_znode *zk_tree_owned(const struct zk_tree *tree, int64_t session);
/* With all below. */
void zk_tree_remove(struct zk_tree *tree, struct zk_znode *znode);
void zk_tree_free(struct zk_tree *tree); /* it can be used again */

/* The next znode in an order in which each stands before its children; begins with NULL; NULL at the end. */
struct zk_znode *zk_tree_next(const struct zk_tree *tree, const struct zk_znode *znode);
/* The first znode below that has no children, or the znode itself. */
struct zk_znode *zk_first_leaf(struct zk_znode *znode);

/* Returns the path without its last name; its length is negative if it has none. */
struct jute_bytes zk_parent_path(struct jute_bytes path);

#endif
