/* zk_restore.h - builds the request that recreates a ZooKeeper znode with its versions, times, sequence counter and
 * ACL. */
#ifndef PACT_ZK_RESTORE_H
#define PACT_ZK_RESTORE_H

#include "fs/pactctl/zookeeper/zk_tree.h"
#include "proto/request.h"

/* Returns whether the import skips this znode. It skips ephemerals, whose sessions belong to the old ensemble, and
 * ZooKeeper's own /zookeeper. */
bool zk_is_left_out(const struct zk_znode *znode);

/* Fills in an OP_RESTORE for `path`, which borrows `path` and the znode's data. Long names are shortened. Returns NULL,
 * and the caller calls zk_restore_free. Otherwise returns why pactfs cannot store the znode, and there is nothing to
 * free. */
const char *zk_restore(const struct zk_znode *znode, struct where path, bool replace, struct request *request);
/* The same for the znode's own path below the destination `below`, which is "" or "/a/b". The root is always replaced.
 * On success the request borrows *path, which the caller frees too. */
const char *zk_restore_below(const struct zk_znode *znode, const char *below, bool replace, char **path,
                             struct request *request);
void zk_restore_free(struct request *request);

#endif
