/*
 * zk.h - connects the port for ZooKeeper clients (replica/zk) to the replica, and manages the clients' sessions.
 *
 * A client's session is like a mount's, except in how it moves. The replica that the client reconnects to takes the
 * session over with a log entry, which voids the requests that the older connection has in flight.
 */
#ifndef PACT_REPLICA_ZK_H
#define PACT_REPLICA_ZK_H

#include "replica/runtime/loop/runtime.h"

/* replica->zookeeper.server may be NULL in all these functions; there are no clients then. */
struct replica_zookeeper;
struct zk;
struct words_figures;

/* Listens for clients. Returns ERR_OK, or an error with a message in `text`. */
int zk_open(struct replica *replica, const struct replica_zookeeper *options, char *text, size_t text_len);
void zk_close(struct replica *replica); /* The loop must run once more afterwards. */
void zk_free(struct replica *replica);  /* Call it after that run. */

/* Begins an orderly stop, in which the port answers only the requests that it has. It may be called again. */
void zk_drain(struct replica *replica);
bool zk_is_draining(const struct replica *replica);
/* After zk_drain, returns whether there is nothing left to wait for. That is so after DRAIN_MS at the latest. */
bool zk_is_drained(const struct replica *replica);

/* Serves clients for one turn. Returns true if there is more to do. */
bool zk_run(struct replica *replica);
/* Continues sending the watch events of an entry that has too many for one turn. They count as part of applying it, and
 * use the turn's time budget for that. */
void zk_tell(struct replica *replica);
/* After each apply. */
void zk_applied(struct replica *replica, const struct entry *entry, const struct result *result);

/* Implements replica->confirmed: renews the leases of these sessions. */
void zk_confirmed(struct replica *replica, const struct peer_heartbeats *acks);
void zk_stand_in(struct replica *replica); /* As zk_port_stand_in. */

/* Resends all outstanding requests, because they may have been lost. */
void zk_resend(struct replica *replica);
/* Disconnects the clients, because another replica may have a leader or a complete state. */
void zk_send_away(struct replica *replica);
/* Disconnects the clients that wait for a session. Call it at every tick in PROGRESS_STALE. */
void zk_refuse_newcomers(struct replica *replica);
/* Call it at every tick while the replica is alone or removed. It disconnects the clients that gain nothing by waiting.
 */
void zk_lacks_leader(struct replica *replica, uint64_t now_ms);

/* Fills in the metrics of the replica and its clients. */
void zk_figures(const struct replica *replica, struct words_figures *figures);

#endif
