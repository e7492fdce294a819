/* zoo_address.h - an address at which a ZooKeeper listens. */
#ifndef PACT_SWITCH_ZOO_ADDRESS_H
#define PACT_SWITCH_ZOO_ADDRESS_H

#include "replica/state/base/membership.h"

struct zoo_address {
    char host[MEMBER_HOST_BYTES]; /* IPv6 in brackets; empty for all addresses */
    uint16_t port;                /* 0: there is no such port */
};

/* Returns whether the host stands for all addresses, as an empty one, 0.0.0.0 and [::] do. */
bool zoo_address_is_any_host(const char *host);
/* Returns EADDRINUSE if a process of this host listens there, 0 if none does, or the errno that prevents the test. The
 * test does not keep a server from opening the port at the same time. */
int zoo_address_probe(const struct zoo_address *port);

#endif
