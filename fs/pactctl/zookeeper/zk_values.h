/* zk_values.h - converts the ACLs and times of ZooKeeper's znodes into the values that the tree stores. */
#ifndef PACT_ZK_VALUES_H
#define PACT_ZK_VALUES_H

#include "proto/jute/jute.h"
#include "replica/state/base/acl.h"

enum { ZK_NS_PER_MS = 1000000 };

/* Returns false if the ACL is too long or has an invalid entry. */
bool zk_pack_acl(struct jute_list list, uint8_t acl[LIMIT_ACL_BYTES], size_t *len);
/* Returns the mode that mounts see. Others may read if the ACL lets everybody read. Only the owner may write. */
uint32_t zk_mode_of_acl(struct bytes acl);
/* Converts to nanoseconds, and clamps a time that would overflow. */
int64_t zk_time_ns(int64_t ms);

#endif
