/* zk.h - ZooKeeper's clients, and what a replica does for those that are connected to it. The sockets and
 * the protocol of that port are left out: zk.c takes the place of replica/runtime/zookeeper/zk.h, and hands numbered
 * requests to the runtime as the port does.
 *
 * A client does not number its requests: its replica does, and goes on where the state says when the client comes from
 * another one. Clients often change replicas with requests under way, which the old replica hands on none the less:
 * nothing of it may be done once the new connection has the session (the check "Moved"). */
#ifndef PACT_SIM_ZK_H
#define PACT_SIM_ZK_H

#include "tests/sim/check.h"

enum { ZK_CLIENTS = 2, ZK_WHO = 200 /* op.mount of the first client */ };

struct zk_clients *zk_clients_new(struct cluster *cluster);
void zk_clients_free(struct zk_clients *zk);

/* --- what the reference has applied --- */

void zk_judge(struct cluster *cluster, const struct entry *entry, const struct result *result);
void zk_judge_op(struct cluster *cluster, const struct op *op);
/* All has been well since: each client got something done. */
void zk_settled(struct cluster *cluster, uint64_t since_us);

#endif
