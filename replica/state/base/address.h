/*
 * address.h - network addresses as text: 10.0.0.7, fd00::7. The C library's parsers are not used, because the state
 * machine must be pure.
 */
#ifndef PACT_STATE_ADDRESS_H
#define PACT_STATE_ADDRESS_H

#include "proto/request.h"

enum { ADDRESS_V4_BYTES = 4, ADDRESS_V6_BYTES = 16 };

/* Equal networks have equal bytes. */
struct network {
    uint8_t len;                       /* ADDRESS_V4_BYTES or ADDRESS_V6_BYTES */
    uint8_t bits;                      /* the prefix length */
    uint8_t address[ADDRESS_V6_BYTES]; /* zero after the prefix */
};

/* Parses a single address, or an address with a prefix length. Returns false if the text is malformed. */
bool network_parse(struct bytes text, struct network *network);
/* Returns the network with this prefix length that contains the address. `bits` is at most 8 * address->len. */
struct network network_around(const struct network *address, unsigned bits);

/*
 * Returns whether an address belongs to a network. The network is a single address, or an address with a prefix length
 * (10.0.0.0/8). Returns false if either is malformed or if their address families differ.
 */
bool address_within(struct bytes address, struct bytes network);

#endif
