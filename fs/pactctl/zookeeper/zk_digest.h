/* zk_digest.h - ZooKeeper's digest of a tree, which is the sum of a CRC of each znode. ACLs and sessions are no part of
 * it. Since 3.6, ZooKeeper stores the digest with each transaction and each snapshot. */
#ifndef PACT_ZK_DIGEST_H
#define PACT_ZK_DIGEST_H

#include "fs/pactctl/zookeeper/zk_tree.h"

enum { ZK_DIGEST_VERSION = 2, ZK_DIGEST_RECORD_BYTES = 12 };

/* Reads a version and a digest, and records that digest as the tree's at `zxid` if the version is known. */
void zk_digest_read(struct jute_reader *reader, int64_t zxid, struct zk_tree *tree);
/* Returns a znode's part of the digest in a JVM whose charset is UTF-8. */
uint64_t zk_digest_of(const struct zk_znode *znode);
/* Returns whether the znodes give tree->digest in a JVM whose charset is UTF-8 or ASCII. */
bool zk_digest_matches(const struct zk_tree *tree);
/* Writes the part of a stat that has the same order in the digest and in a snapshot. */
void zk_write_times_to_owner(struct jute_writer *out, const struct zk_znode *znode);

#endif
