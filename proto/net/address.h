/* address.h - what an address stands for: "HOST:PORT" (a numeric address or a name; [v6] in brackets) or "inproc:NAME".
 */
#ifndef PACT_ADDRESS_H
#define PACT_ADDRESS_H

#include "proto/net/port.h"
#include "proto/net/resolver.h"

#include <sys/socket.h>

enum {
    ADDRESS_BYTES = 272,     /* of one as it is given, at most */
    ADDRESS_URL_BYTES = 128, /* nanomsg's own limit */
};

struct address {
    bool inproc;
    struct sockaddr_storage at; /* of inproc: AF_UNIX, with a name that only exists as long as somebody listens */
    socklen_t len;
    char url[ADDRESS_URL_BYTES]; /* nanomsg's */
};

struct addresses {
    struct address list[RESOLVER_PLACES]; /* in the order in which to try them */
    size_t count;
};

#define ADDRESS_NO_WAIT  0u
#define ADDRESS_NO_LIMIT UINT64_MAX

/* Gives all addresses that the name had last. It waits for a name's first lookup until `until_ms` of clock_ms, or as
 * one of the two constants says (resolver.h). Returns ERR_OK, ERR_INVALID if the address is malformed, ERR_UNREACHABLE
 * if no lookup has found the name, or ERR_BUSY if the first lookup has not ended. */
int address_resolve_until(const char *address, uint64_t until_ms, struct addresses *to);
/* These three wait with ADDRESS_NO_LIMIT, and so do address_listen, address_is_loopback and address_is_here. A loop
 * must not give them a new name. */
int address_resolve_all(const char *address, struct addresses *to);
int address_resolve(const char *address, struct address *to); /* the first */
/* On a kernel without IPv6, it gives 0.0.0.0 for [::], which stands for all addresses of both families. */
int address_find(const char *address, struct addresses *to, char *text, size_t text_len); /* all, or what is wrong */
/* Writes the message for ERR_INVALID or ERR_UNREACHABLE. */
void address_explain(const char *address, int err, char *text, size_t text_len);
bool address_is_well_formed(const char *address); /* It looks nothing up. */
/* This address does not answer: the name's others come before it, for all of this process. */
void address_put_last(const char *address, const struct address *at);
bool address_is_bindable(const struct address *address); /* an interface of this host has it */
uint16_t address_port(const struct address *address);    /* 0 of inproc */
/* Listens at the address by `listen_at`, which fills in a free port for port 0: of a name with several addresses at
 * each that this host has. *number, if it is 0: the port, of TCP. */
int address_listen(const char *address, int (*listen_at)(void *arg, struct address *at, char *text, size_t text_len),
                   void *arg, uint16_t *number, char *text, size_t text_len);
/* Replaces port 0 by a free one. The kernel gives it to nobody else until the caller closes *hold; to listen there
 * meanwhile takes SO_REUSEADDR, which nanomsg sets. ERR_OK or ERR_IO. */
int address_hold_port(struct address *address, int *hold);

#endif
