/* zk_connection.h - one connection to a running ZooKeeper, as one of its clients. */
#ifndef PACT_ZK_CONNECTION_H
#define PACT_ZK_CONNECTION_H

#include "proto/jute/jute.h"

struct zk_connection;

/* Connects to HOST:PORT. `auth` is NULL or "SCHEME CREDENTIALS", such as "digest bob:secret". On failure, returns NULL
 * with a message in `text`. */
struct zk_connection *zk_connect_to(const char *server, const char *auth, char *text, size_t text_len);
/* Also ends the session. NULL is allowed. */
void zk_connection_close(struct zk_connection *connection);

/* Sends a request that takes one path. Many may be in flight, and they are answered in order. Returns false if the
 * connection is lost. */
bool zk_connection_ask(struct zk_connection *connection, int32_t op, struct jute_bytes path);
/* Reads the answer to the oldest pending request, whose opcode is `op`. *reply borrows from the connection until the
 * next call, and *error is ZooKeeper's error code. Returns false if the connection is lost or the answer is
 * malformed. */
bool zk_connection_hear(struct zk_connection *connection, int32_t op, struct zk_reply *reply, int32_t *error);

/* Returns the highest zxid that the server has reported. */
int64_t zk_connection_zxid(const struct zk_connection *connection);

#endif
