/* members_switch.h - founds an ensemble from the pending states (zk_origin.h) that its members have brought from
 * ZooKeeper, and keeps that ensemble apart from replicas that still have the cluster's former tree. */
#ifndef PACT_MEMBERS_SWITCH_H
#define PACT_MEMBERS_SWITCH_H

#include "replica/runtime/leader/roll_call.h"
#include "replica/runtime/loop/runtime.h"

/* Returns whether the state is pending, and the log has no entry after it. */
bool switch_is_pending(const struct replica *replica);
struct peer_switch switch_greeting(const struct replica *replica);
/* Returns whether a switch lies between this replica and a peer that has said this. */
bool switch_separates(const struct replica *replica, const uint8_t *cluster, const struct peer_switch *peer);
/* Returns ERR_OK, or ERR_OTHER_CLUSTER with advice in `text` if a switch lies between this replica and the peer. */
int switch_check_hello(const struct replica *replica, const struct peer_hello *hello, char *text, size_t text_len);
/* Calls roll_call with the members' greetings. */
struct roll_verdict switch_call_roll(const struct replica *replica, char *text, size_t text_len);
/* Records a verdict in the store, and advances the state if the verdict asks for that. The caller then restarts Zab.
 * Returns ERR_OK or the store's error. */
int switch_accept(struct replica *replica, struct roll_verdict verdict);
/* Returns zab_options.least_to_lead. */
uint64_t switch_least_to_lead(const struct replica *replica);

#endif
