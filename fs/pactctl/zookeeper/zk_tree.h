/* zk_tree.h - the znodes that pactctl has read from ZooKeeper's files or from a running server. */
#ifndef PACT_ZK_TREE_H
#define PACT_ZK_TREE_H

#include <uthash.h>

#include "proto/base/limits.h"
#include "proto/jute/jute.h"

/* ZooKeeper marks a container, and a znode with a TTL, by special owners. The TTL is in the owner's low bits. */
#define ZK_OWNER_CONTAINER INT64_MIN
#define ZK_OWNER_TTL       ((int64_t)0xff00000000000000u)
#define ZK_TTL_MAX_MS      0xffffffffff

#define ZK_OWN    "/zookeeper"
#define ZK_CONFIG ZK_OWN "/config"

/* How a znode has changed since the previous pass. */
enum zk_fate { ZK_NEW, ZK_SAME, ZK_CHANGED, ZK_GONE };

struct zk_znode {
    char *path; /* Such as "/a/b", or "" for the root. */
    size_t path_len;
    struct zk_znode *parent, *children, *prev, *next; /* Children are in the order in which they were added. */
    enum zk_fate fate;
    bool is_below_chroot;   /* On the server, the path begins with a chroot. */
    struct jute_bytes data; /* Points into a file's content, or to `data_copy`. */
    struct jute_list acl;
    bool lacks_acl;             /* The snapshot does not have the ACL, and `acl` admits nobody. */
    const char *refusal;        /* Why a running server does not show the znode, or NULL. */
    void *data_copy, *acl_copy; /* The znode owns these. They may be NULL. */
    int64_t czxid, mzxid, pzxid, ctime_ms, mtime_ms;
    int32_t version, aversion;
    /* How many children were ever created. ZooKeeper stores this as cversion, and numbers sequential names with it. */
    uint32_t creations;
    /* These three are for from-zookeeper. */
    uint16_t height;   /* of the subtree below the znode */
    bool has_settings; /* The znode has a quota, or leads to a grant. */
    uint64_t id;       /* in the new state */

    int64_t owner;                            /* A session, one of the ZK_OWNER values, or 0. */
    struct zk_znode *owned_prev, *owned_next; /* These link the ephemerals of one session. */
    UT_hash_handle hh;                        /* The key is the path. */
};

struct zk_session {
    int64_t id;
    int32_t timeout_ms;
    UT_hash_handle hh;
};

/* Zero-initialise it. */
struct zk_tree {
    struct zk_znode *by_path;
    struct zk_owner *owners; /* The sessions that have ephemerals, by id. */
    int64_t zxid;            /* The newest transaction that the tree contains. */
    /* The snapshot may contain transactions up to this one. INT64_MAX if the snapshot does not say. */
    int64_t fuzzy_until;
    bool has_new_epoch;   /* The replay has entered a new epoch, so the zxids no longer prove that none is missing. */
    int64_t after_gap;    /* The transaction at which the replay found that earlier ones are missing, or 0. */
    bool has_damaged_log; /* The last log that was read has records behind an unreadable one. */
    bool has_cut_log;     /* That log ends within a record, and lacks the padding that a crash would leave. */
    struct zk_session *sessions; /* The open sessions, by id. Only files have them. */
    uint64_t digest; /* ZooKeeper's own digest (zk_digest.h) after the transaction `digest_zxid`, unless that is 0. */
    int64_t digest_zxid;
};

/* These two return the ACL that admits everybody, and one that admits nobody but the super user. */
struct jute_list zk_open_acl(void);
struct jute_list zk_closed_acl(void);

/* Returns the znode at the path, or NULL. */
struct zk_znode *zk_tree_find(const struct zk_tree *tree, struct jute_bytes path);
/* Adds a znode whose other fields are zero. Returns NULL if the path exists already or its parent is missing. */
struct zk_znode *zk_tree_add(struct zk_tree *tree, struct jute_bytes path);
/* Both functions copy their argument. */
void zk_znode_set_data(struct zk_znode *znode, struct jute_bytes data);
void zk_znode_set_acl(struct zk_znode *znode, const struct jute_list *acl);
/* Sets the znode's owner, and updates the index of ephemerals. */
void zk_tree_own(struct zk_tree *tree, struct zk_znode *znode, int64_t owner);
/* Returns whether the znode's owner is a session. */
bool zk_znode_is_ephemeral(const struct zk_znode *znode);
uint64_t zk_znode_ttl_ms(const struct zk_znode *znode); /* 0 if the znode has no TTL */
/* Returns any one ephemeral of the session, or NULL. */
struct zk_znode *zk_tree_owned(const struct zk_tree *tree, int64_t session);
void zk_tree_open_session(struct zk_tree *tree, int64_t id, int32_t timeout_ms);
void zk_tree_close_session(struct zk_tree *tree, int64_t id);
bool zk_tree_has_session(const struct zk_tree *tree, int64_t id);
/* Works like zk_znode_is_ephemeral, but also knows the sessions of server 255, whose ids can look like TTLs. */
bool zk_tree_is_ephemeral(const struct zk_tree *tree, const struct zk_znode *znode);
/* Removes and frees the znode with its subtree. */
void zk_tree_remove(struct zk_tree *tree, struct zk_znode *znode);
void zk_tree_free(struct zk_tree *tree); /* The tree can be used again afterwards. */

/* Walks the tree, parents before children. Pass NULL to get the root. Returns NULL at the end. */
struct zk_znode *zk_tree_next(const struct zk_tree *tree, const struct zk_znode *znode);
/* Returns the first descendant without children, or the znode itself if it has none. */
struct zk_znode *zk_first_leaf(struct zk_znode *znode);

struct jute_bytes zk_path(const char *text); /* borrows the text */
/* Returns the path without its last name. The length is negative for the root. */
struct jute_bytes zk_parent_path(struct jute_bytes path);

#endif
