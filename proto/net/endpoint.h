/*
 * endpoint.h - connects a socket to a host by its name. A name may have several addresses, and they may change. The
 * endpoint tries one address at a time, and moves on to the next if there is no answer. It never waits for a name
 * server.
 */
#ifndef PACT_ENDPOINT_H
#define PACT_ENDPOINT_H

#include "proto/net/address.h"

/* The operations that an endpoint needs of its socket. The socket has at most one connection. */
struct endpoint_socket {
    void *arg;
    int (*connect)(void *arg, const struct address *address, char *text, size_t text_len);
    void (*disconnect)(void *arg);
    bool (*connected)(void *arg);
    uint64_t (*refusals)(void *arg); /* attempts to connect that have failed */
};

enum endpoint_state {
    ENDPOINT_RESOLVING,  /* The first lookup of the name has not ended. */
    ENDPOINT_NO_ADDRESS, /* The name has no address that the socket accepts. */
    ENDPOINT_CONNECTS,
};

struct endpoint {
    char name[ADDRESS_BYTES]; /* HOST:PORT, as given */
    struct endpoint_socket socket;
    struct address at;
    enum endpoint_state state;
    bool has_others;   /* The host has more than one address. */
    uint64_t refusals; /* the socket's count when it was last read */
};

/* Starts to connect. Returns ERR_UNREACHABLE if the name is known to have no address. endpoint_tend may find one later.
 */
int endpoint_open(struct endpoint *endpoint, const struct endpoint_socket *socket, const char *name, char *text,
                  size_t text_len);
/* Drops a connection that does not answer and makes a new one, to another address if the host has one. */
void endpoint_renew(struct endpoint *endpoint);
/* Call it before the socket is closed. If the address is not connected, later endpoints will try it last. */
void endpoint_close(const struct endpoint *endpoint);
/* Connects as soon as the name has an address, and moves on to the next address as soon as the current one has refused
 * the connection. Outside ENDPOINT_CONNECTS, call it every few ms. */
void endpoint_tend(struct endpoint *endpoint);

#endif
