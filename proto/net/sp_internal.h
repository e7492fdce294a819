/* sp_internal.h - shared by sp.c, which manages the connections, and sp_frames.c, which sends and receives frames. */
#ifndef PACT_SP_INTERNAL_H
#define PACT_SP_INTERNAL_H

#include "proto/base/hash_table.h"
#include "proto/net/sp.h"

#include <netinet/in.h>
#include <sys/epoll.h>

enum {
    SP_GREETING_BYTES = 8,
    SP_LENGTH_BYTES = 8,
    SP_MESSAGE_BYTES = LIMIT_FRAME_BYTES + ROUTE_BYTES, /* a longer one ends its connection */
    SP_READ_BYTES = 64 * 1024,                          /* taken from one connection before others have their turn */
    SP_UNAUTHENTICATED = 8,                             /* connections without a link that even a full port keeps */
    SP_READY = 64,                                      /* the most events from one epoll_wait */
    SP_UNSENT_BYTES = 1024 * 1024,                      /* the most that waits for a connection without a link */
};

enum connection_state {
    CONNECTION_CONNECTING,
    CONNECTION_GREETING, /* The peer's greeting has not arrived yet. */
    CONNECTION_UP,
};

struct connection {
    uint32_t id;
    int fd;
    enum connection_state state;
    uint32_t links;   /* the number of authenticated links (sp_count_link) */
    bool is_stranger; /* It has no such link, and was not shut down to make room. */
    uint8_t *rest;    /* the beginning of a message whose end has not arrived */
    size_t rest_len;
    uint8_t *unsent;
    size_t unsent_len, unsent_room;
    UT_hash_handle hh;
    struct connection *prev, *next; /* among the strangers */
    struct sockaddr_in6 peer;       /* It also holds an IPv4 address. getpeername(2) fails after a reset. */
};

struct listener {
    int fd;
    struct listener *next;
};

struct sp {
    enum sp_role role;
    int epoll, spare; /* `spare` is closed to free a descriptor when none is left. */
    struct listener *listeners;
    struct connection *connections; /* by id */
    struct connection *strangers;   /* a utlist, oldest first */
    size_t stranger_count;
    uint32_t last_id;

    struct address to; /* the address to which a REQ connects */
    bool has_address;
    uint64_t retry_ms; /* 0: at the next sp_tend */
    uint64_t refusals;

    struct epoll_event ready[SP_READY];
    int ready_count, ready_at;
    bool asked; /* The kernel was polled since sp_next last returned SP_NOTHING. */

    struct connection *reading; /* the connection whose bytes are in the buffer, from `at` on */
    uint8_t *buffer;
    size_t at, len;
};

void sp_accept(struct sp *sp, int listener); /* Accepts pending connections. */
void sp_finish_connecting(struct sp *sp, struct connection *connection);
/* Ends the connection and frees it. */
void connection_end(struct sp *sp, struct connection *connection);
/* Sets whether epoll reports that the connection is writable. */
void connection_watch(const struct sp *sp, const struct connection *connection, bool to_send);
/* Sends as much unsent data as possible. Returns false if the connection has failed. */
bool connection_flush(const struct sp *sp, struct connection *connection);

#endif
