/* port_socket.h - the system calls that the port makes beside libuv. The simulator replaces them. */
#ifndef PACT_ZK_PORT_SOCKET_H
#define PACT_ZK_PORT_SOCKET_H

#include <stdbool.h>
#include <uv.h>

/* `set` is a descriptor from epoll_create1. The first function returns false if the socket cannot be added. */
bool port_socket_watch(int set, const uv_tcp_t *socket);
void port_socket_unwatch(int set, const uv_tcp_t *socket);
/* Fills in the `data` of up to PORT_TURN_READS readable sockets, and returns their number. */
size_t port_socket_find_readable(int set, void **data);

ssize_t port_socket_read(const uv_tcp_t *socket, void *to, size_t len); /* as read(2) */
bool port_socket_has_input(const uv_tcp_t *socket);
/* Returns the bytes that the kernel has taken and the client has not acknowledged. */
size_t port_socket_unacknowledged(const uv_tcp_t *socket);
/* Ends the connection at once, and drops what is unsent. The socket must still be closed. */
void port_socket_reset(const uv_tcp_t *socket);
/* Closes up to PORT_TURN_READS connections that wait to be accepted. It does not use the loop. */
void port_socket_refuse_waiting(const uv_tcp_t *listener);

#endif
