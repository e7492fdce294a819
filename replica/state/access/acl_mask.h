/* acl_mask.h - ACL lists without their digests, for a key that may not change them.
 *
 * A digest is an unsalted hash of a password, which can be guessed offline. ZooKeeper shows "digest:USER:x" to a client
 * without the ADMIN permission, and the replicas do the same for principals. */
#ifndef PACT_ACL_MASK_H
#define PACT_ACL_MASK_H

#include "replica/state/state.h"

/* Returns whether the list of a znode has a digest that the principal may not know. */
bool acl_is_masked(const struct state *state, uint64_t principal, const struct node *node);

#endif
