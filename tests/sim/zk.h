/* zk.h - programs that use ZooKeeper's clients (zk_driver.h) against the product's port.
 *
 * All programs take turns at one lock, which is an ephemeral znode. A program believes that it holds the lock for as
 * long as its library says that the session is connected. No two programs may believe that at one moment (the check
 * "Holders"). No server can warn Node's client, or a kazoo that goes on sending, if the client's replica has stopped
 * or cannot be reached.
 *
 * Half of the programs often move with requests in flight, which the old replica still submits. None of those may be
 * applied once the new connection has the session (the check "Moved"). */
#ifndef PACT_SIM_ZK_H
#define PACT_SIM_ZK_H

#include "tests/sim/check.h"
#include "tests/sim/zk_driver.h"

enum { ZK_CLIENTS = ZK_KINDS, ZK_WHO = 200 /* op.mount of the first client */ };
enum { ZK_TIMEOUT_LEAST_MS = 2000, ZK_TIMEOUT_MOST_MS = 6000 };

struct zk_clients *zk_clients_new(struct cluster *cluster);
void zk_clients_free(struct zk_clients *zk);

/* Returns whether a client's newest request has been unanswered for so long. */
bool zk_awaits_reply(const struct cluster *cluster, uint64_t for_ms);
/* Makes the lock's holder keep the lock for this time. Returns its server, or the number of servers if there is none.
 */
unsigned zk_hold_lock(struct cluster *cluster, uint64_t for_ms);

/* --- what the reference has applied --- */

void zk_judge(struct cluster *cluster, const struct entry *entry, const struct result *result);
/* Returns the op.hash of a client's request, or 0 for a request that has no op. */
uint64_t zk_hash_request(const struct request *request);
void zk_judge_op(struct cluster *cluster, const struct op *op, uint64_t session);
/* Checks that each client has completed a request since the faults ended at `since_us`. */
void zk_settled(struct cluster *cluster, uint64_t since_us);

#endif
