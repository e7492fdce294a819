/* socket.h - nanomsg's sockets, over which replicas talk to each other. mailbox.h receives. */
#ifndef PACT_SOCKET_H
#define PACT_SOCKET_H

#include "proto/net/address.h"

/* These open an NN_PUSH and an NN_PULL. ERR_OK or an error, with a text. */
int socket_open(int *socket, char *text, size_t text_len);
int socket_open_pull(int message_bytes_max, int *socket, char *text, size_t text_len);
void socket_close(int socket);
/* One address, whose port is not 0; endpoint.h has hosts. *endpoint: nanomsg's; -1 on error. */
int socket_bind(int socket, const struct address *address, int *endpoint, char *text, size_t text_len);
int socket_connect(int socket, const struct address *address, int *endpoint, char *text, size_t text_len);
void socket_disconnect(int socket, int endpoint);
/* Changes whenever a connection is made or lost. */
uint64_t socket_connections(int socket);
bool socket_connected(int socket);    /* there is one */
uint64_t socket_refusals(int socket); /* attempts to connect that have failed */

/* Makes the kernel probe an idle TCP connection, and end it within a minute if its host is gone. `fd` is a socket of
 * the kernel, not of nanomsg. */
void socket_keep_alive(int fd);
/* The error and the text for a number of errno's. */
int socket_failure(const char *what, int number, char *text, size_t text_len);

/* False: it could not go; true: it was handed to a connection, which may lose it. */
bool socket_push(int socket, const void *head, size_t head_len, const void *frame, size_t len);
bool socket_can_push(int socket); /* whether there is a connection, and room */

#endif
