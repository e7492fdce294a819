/* quorums.h - compares the members of pactd with ZooKeeper's voters, and adds a finding if both systems could serve at
 * once, or if one could begin without an acknowledged write. */
#ifndef PACT_SWITCH_QUORUMS_H
#define PACT_SWITCH_QUORUMS_H

#include "fs/pactctl/switch/stored.h"

/* This only spares the operator a failed attempt. The replicas decide, by replica/runtime/leader/roll_call.h. */
void quorums_check_way_there(struct switch_run *run, const struct stored *stored);
/* ZooKeeper begins with any majority of its voters, so nothing checks the way back after this. */
void quorums_check_way_back(struct switch_run *run, const struct stored *stored);

#endif
