/* carrier.h - in runs with slow faults, the product's own links (proto/net/link) carry the messages. Their pieces,
 * windows, pings and silence then meet the bandwidth of the network. The handshake takes no bandwidth. */
#ifndef PACT_SIM_CARRIER_H
#define PACT_SIM_CARRIER_H

#include "proto/net/link/link.h"
#include "tests/sim/network.h"

struct carriers *carriers_new(void);
void carriers_free(struct carriers *carriers); /* NULL is allowed. */

/* Connects the two ends anew, for the network's link with this number. */
void carrier_open(struct cluster *cluster, unsigned opener, unsigned other, uint32_t number);
void carrier_send(struct cluster *cluster, unsigned from, unsigned to, const struct packet *packet);

/* Returns one end's link, or NULL if the run has no slow faults or the two have never been connected. */
struct link *carrier_link(const struct cluster *cluster, unsigned end, unsigned other);
struct link_load carrier_load(const struct cluster *cluster, unsigned end, unsigned other);
size_t carrier_queued_bytes(const struct cluster *cluster, unsigned end, unsigned other);

void carrier_begin_thin(const struct cluster *cluster, unsigned end, unsigned other); /* As link_begin_thin. */

#endif
