/*
 * convert_acl.h - converts ACL lists between ZooKeeper's records and the packed form (replica/state/base/acl.h). The
 * functions are pure.
 */
#ifndef PACT_ZK_CONVERT_ACL_H
#define PACT_ZK_CONVERT_ACL_H

#include "proto/jute/jute.h"
#include "replica/state/base/acl.h"

/*
 * Packs an ACL list from a client. The scheme "auth" expands to all of the client's `ids` except its address and the
 * superuser's id. Returns ZK_INVALIDACL for an empty list, an unknown scheme or a malformed id.
 */
enum zk_error convert_acl(struct jute_list from, struct bytes ids, uint8_t to[LIMIT_ACL_BYTES], size_t *len);

/*
 * Writes a packed list as the items of a struct jute_list, and returns their number. With `hide`, the hash of each
 * digest is replaced by "x".
 */
int32_t convert_write_acl(struct jute_writer *writer, struct bytes acl, bool hide);

/* Splits an id into its scheme and the rest. Both parts borrow from `id`. */
struct zk_id convert_id(struct bytes id);

#endif
