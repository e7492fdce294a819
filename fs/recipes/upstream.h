/* upstream.h - the servers that service-discovery lists.
 *
 * A long outage ends the sessions of healthy services. Their entries go when the replicas return, and come back a
 * little later. So a server from before an outage stays listed for a while without its entry. */
#ifndef PACT_RECIPES_UPSTREAM_H
#define PACT_RECIPES_UPSTREAM_H

#include "fs/recipes/follow/scan.h"

/* It begins as {0}. */
struct upstream {
    struct upstream_server *servers;
};

/* Takes the entries of the registry, and warns once of each malformed address. `outage_ms` is the last moment of an
 * outage, or 0. Returns when to call it again without a change, or NO_LIMIT_MS. All times are on clock_boot_ms. */
uint64_t upstream_update(struct upstream *upstream, const struct scan *scan, uint64_t outage_ms, uint64_t now_ms);
/* Returns the lines for nginx, which the caller frees. */
char *upstream_format(const struct upstream *upstream);
void upstream_clear(struct upstream *upstream);

#endif
