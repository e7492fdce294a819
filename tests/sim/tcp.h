/* tcp.h - the connections between simulated ZooKeeper clients and the product's port (replica/zk/port).
 *
 * tcp.c replaces libuv's sockets and replica/zk/port/port_socket.c. Bytes arrive in order, and the buffers have no
 * limit. The clients are not behind the faults of network.h, so a replica that is cut off keeps its clients. */
#ifndef PACT_SIM_TCP_H
#define PACT_SIM_TCP_H

#include <uv.h>

#include "tests/sim/server.h"

struct tcp;

/* These are called outside any process, until tcp_close or tcp_abandon. */
struct tcp_events {
    void *arg;
    void (*receive)(void *arg, struct bytes bytes);
    void (*end)(void *arg); /* The connection was refused, closed or reset. */
};

/* --- the client's end. The cluster owns a connection until tcp_free_all --- */

/* `address` is the client's IPv4 address, in the host's byte order. */
struct tcp *tcp_connect(struct cluster *cluster, unsigned server, uint32_t address, const struct tcp_events *events);
void tcp_send(struct tcp *tcp, struct bytes bytes);
void tcp_close(struct tcp *tcp);
void tcp_abandon(struct tcp *tcp); /* The replica does not learn that the client has gone. */
unsigned tcp_server(const struct tcp *tcp);
void tcp_free_all(struct cluster *cluster);

/* --- faults --- */

void tcp_clog(struct tcp *tcp, uint64_t for_us); /* The client's next bytes arrive so much later. */
void tcp_cut(struct tcp *tcp);                   /* Nothing arrives any more, in either direction. */
/* Returns whether a fault has kept the replica from hearing the client or from telling it anything, at any time. */
bool tcp_was_disturbed(const struct tcp *tcp);

/* --- the server's end --- */

void tcp_server_stops(struct server *server);
/* Call it when the process ends. After a kill, the kernel resets the connections. */
void tcp_server_dies(struct server *server, enum power power);
/* Returns whether the loop has a connection to accept, to read or to free. The second function does that. */
bool tcp_is_ready(const struct server *server);
void tcp_run(struct server *server);
/* Takes over uv_close for a handle with a callback. */
void tcp_close_handle(uv_handle_t *handle, uv_close_cb closed);

#endif
