/*
 * address.h - network addresses as text: 10.0.0.7, fd00::7. The C library's parsers are not used, because the state
 * machine must be pure.
 */
#ifndef PACT_STATE_ADDRESS_H
#define PACT_STATE_ADDRESS_H

#include "proto/request.h"

/*
 * Returns whether an address belongs to a network. The network is a single address, or an address with a prefix length
 * (10.0.0.0/8). Returns false if either is malformed or if their address families differ.
 */
bool address_within(struct bytes address, struct bytes network);

#endif
