/* zk_origin.h - what a state records if `pactctl from-zookeeper` has made it (state version 17).
 *
 * Such a state has ZooKeeper's zxid, znodes and sessions, and the keys of the cluster whose tree it replaces. The state
 * is *pending* until OP_SET_CLUSTER gives it the id of that cluster. */
#ifndef PACT_ZK_ORIGIN_H
#define PACT_ZK_ORIGIN_H

#include "replica/state/state.h"

/* All fields are zero in a state that does not come from ZooKeeper, and in a view. */
struct zk_origin {
    uint64_t zxid;                     /* ZooKeeper's last transaction; it grows with each switch of one cluster */
    uint64_t begun_zxid;               /* the entry that ended the pending state, or 0 */
    uint64_t renamed_zxid;             /* the last entry that gave an existing znode a new name, or 0 */
    uint8_t cluster[CLUSTER_ID_BYTES]; /* the cluster whose tree was replaced, or zeros */
};

const struct zk_origin *state_zk_origin(const struct state *state);
bool state_is_pending(const struct state *state);
/* Returns whether a mount at this zxid has seen the tree that was replaced. No log leads from there to this state. */
bool state_has_replaced(const struct state *state, uint64_t zxid);
/* Returns a hash of the keys and grants, without the times at which hosts were seen. */
uint64_t state_keys_digest(const struct state *state);

/* Returns the description of a session that ZooKeeper has opened. */
struct session_info session_from_zookeeper(uint64_t id, uint32_t timeout_ms);
/* ZooKeeper does not store who has opened a session, so such a session acts for the principal of its connection. */
bool session_is_from_zookeeper(const struct state *state, const struct session_info *info);
/* Returns whether the session's password follows from its id, as in ZooKeeper. A secret hash of zeros says so. */
bool session_has_derived_password(const struct session_info *info);

#endif
