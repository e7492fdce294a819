/* sp.h - the connections of mounts: nanomsg's protocol for requests and replies (SP over TCP, raw REQ and REP), spoken
 * by the thread that wants the frames. nanomsg's own sockets receive in a thread of the library: another wake-up and
 * eight system calls for each message. Either end understands nanomsg's.
 *
 * A REP has listeners and many connections; a REQ has one, and makes it again when it ends. Within a process
 * ("inproc:NAME") it is a socket of the kernel as well, to which only this process can connect.
 *
 * One thread at a time for each; another may poll the descriptor. */
#ifndef PACT_SP_H
#define PACT_SP_H

#include "replica/net/address.h"

struct sp;

enum sp_role { SP_REQ = 48, SP_REP = 49 }; /* as the protocol numbers them */

/* The protocol's header of a frame: for a REQ the request id, for a REP first its connection (and any device on the
 * way). What a REP received leads back to the sender, any number of times. */
enum { ROUTE_BYTES = 32 };
enum { SP_ID_BYTES = 4 }; /* of a connection, at the start of a route */
struct route {
    uint8_t at[ROUTE_BYTES];
    size_t len; /* bytes */
};

extern const struct route route_request; /* what a REQ sends with */

/* ERR_OK, or an error with a text. */
int sp_open(enum sp_role role, struct sp **to, char *text, size_t text_len);
void sp_close(struct sp *sp);
int sp_fd(const struct sp *sp); /* readable when sp_next has something to do; never to be read */

/* A REP: listens at an address as port.h has it; port 0 takes a free one. Of a name with several addresses:
 * at each that this host has. *number, if it is 0: the port, of TCP. */
int sp_listen(struct sp *sp, const char *address, uint16_t *number, char *text, size_t text_len);

/* A REP: a link over this route has shown its key, or such a link has ended. A full port ends the oldest connection
 * without such a link for each one that it accepts. */
void sp_count_link(struct sp *sp, const struct route *route, bool up);

/* A REQ: connects to this address, and again SP_RECONNECT_MS after an attempt has failed or a connection has ended. */
enum { SP_RECONNECT_MS = 10 };
void sp_connect(struct sp *sp, const struct address *address);
void sp_disconnect(struct sp *sp);                /* and gives up the address */
bool sp_connected(const struct sp *sp);           /* and the other end speaks the protocol */
uint64_t sp_refusals(const struct sp *sp);        /* attempts to connect that have failed */
uint64_t sp_tend(struct sp *sp, uint64_t now_ms); /* connects again if that is due; returns when it will be */

enum sp_event {
    SP_NOTHING, /* until the descriptor is readable again */
    SP_FRAME,   /* valid until the next call for this sp */
    SP_UP,      /* a connection has begun, … */
    SP_DOWN,    /* … has ended: with `route` the routes of all its frames begin, of a REP */
};
enum sp_event sp_next(struct sp *sp, struct route *route, const uint8_t **frame, size_t *len);

/* False: it could not go; true: it was handed to the connection, which may lose it. */
bool sp_send(struct sp *sp, const struct route *route, const void *frame, size_t len);

#endif
