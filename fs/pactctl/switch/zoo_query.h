/* zoo_query.h - asks a running server what it tells everybody. No function waits for much more than a second for each
 * address of the host. */
#ifndef PACT_SWITCH_ZOO_QUERY_H
#define PACT_SWITCH_ZOO_QUERY_H

#include <stdbool.h>

#include "fs/pactctl/switch/zoo_address.h"

struct zoo_answer {
    uint64_t zxid;         /* of the server's last transaction */
    bool is_3_10_or_later; /* false if the release is not known */
};

/* Returns whether a server accepts a connection. The address may be that of another host. */
bool zoo_query_connects(const struct zoo_address *address);
/* Sends `srvr` to a plain port for clients. Returns whether a ZooKeeper serves there with a quorum, and then sets
 * *answer. Returns false for pactd. */
bool zoo_query_serves(const struct zoo_address *address, struct zoo_answer *answer);

#endif
