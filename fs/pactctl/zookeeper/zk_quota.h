/* zk_quota.h - ZooKeeper keeps the quota of PATH in two children of /zookeeper/quota/PATH. */
#ifndef PACT_PACTCTL_ZK_QUOTA_H
#define PACT_PACTCTL_ZK_QUOTA_H

#include "fs/pactctl/zookeeper/zk_tree.h"

#define ZK_QUOTAS       ZK_OWN "/quota"
#define ZK_QUOTA_LIMITS "zookeeper_limits"
#define ZK_QUOTA_USE    "zookeeper_stats"

/* The hard limits. A negative number means no limit. */
struct zk_quota {
    long long znodes, bytes;
};

/* Returns whether the path is that of such a child with this name. */
bool zk_quota_is(const char *path, const char *name);
/* Reads a znode ZK_QUOTA_LIMITS, which may be NULL. */
struct zk_quota zk_quota_read(const struct zk_znode *limits);
struct zk_quota zk_quota_of(const struct zk_tree *tree, const struct zk_znode *znode);

#endif
