/* zk.h - simulated ZooKeeper clients, and a replica's work for them. The sockets and the protocol of that port are left
 * out: zk.c takes the place of replica/runtime/zookeeper/zk.h, and hands numbered requests to the runtime as the port
 * does.
 *
 * The replica numbers a client's requests. When a client moves, the new replica takes the next number from the state.
 * Clients often move with requests in flight, which the old replica still submits. None of those may be applied once
 * the new connection has the session (the check "Moved"). */
#ifndef PACT_SIM_ZK_H
#define PACT_SIM_ZK_H

#include "tests/sim/check.h"

enum { ZK_CLIENTS = 2, ZK_WHO = 200 /* op.mount of the first client */ };

struct zk_clients *zk_clients_new(struct cluster *cluster);
void zk_clients_free(struct zk_clients *zk);

/* --- what the reference has applied --- */

void zk_judge(struct cluster *cluster, const struct entry *entry, const struct result *result);
void zk_judge_op(struct cluster *cluster, const struct op *op);
/* Checks that each client has completed a request since the faults ended at `since_us`. */
void zk_settled(struct cluster *cluster, uint64_t since_us);

#endif
