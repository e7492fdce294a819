/* zk.h - ZooKeeper's clients of this replica (replica/zk): their sessions, and their place among its parts.
 *
 * A client's session is one like a mount's, but that it moves: the replica that it connects to takes it over by an
 * entry of its own, which voids what the older connection has under way. */
#ifndef PACT_REPLICA_ZK_H
#define PACT_REPLICA_ZK_H

#include "replica/runtime/runtime.h"

/* NULL is allowed in all of them, and there are no clients then. */
struct replica_zookeeper;
struct zk;
struct words_figures;

/* Listens for clients. ERR_OK, or an error and a text. */
int zk_open(struct replica *replica, const struct replica_zookeeper *options, char *text, size_t text_len);
void zk_close(struct replica *replica); /* the loop runs once more */
void zk_free(struct replica *replica);  /* after that */

/* Serves clients for one turn. True: there is more. */
bool zk_run(struct replica *replica);
/* Goes on with the events of an entry that has more of them than one turn can tell. They are part of applying it, and
 * take the time that a turn has for that. */
void zk_tell(struct replica *replica);
/* After each apply. */
void zk_applied(struct replica *replica, const struct entry *entry, const struct result *result);

/* What is under way may have been lost: all of it is sent again. */
void zk_resend(struct replica *replica);
/* Another replica may have a leader, or a whole state. */
void zk_send_away(struct replica *replica);

/* What monitoring is told, of the replica and of its clients. */
void zk_figures(const struct replica *replica, struct words_figures *figures);

#endif
