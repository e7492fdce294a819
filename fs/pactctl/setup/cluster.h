/* cluster.h - asks a running cluster for its members, for init, invite and join. */
#ifndef PACT_CLUSTER_H
#define PACT_CLUSTER_H

#include "fs/client/servers.h"
#include "fs/pactctl/tool/pactctl.h"

struct cluster_member {
    uint32_t id;
    char address[SERVER_ADDRESS_BYTES]; /* HOST:CLIENTPORT */
    bool is_reachable;
};

struct cluster {
    struct cluster_member members[LIMIT_ENSEMBLE];
    size_t count;
    uint32_t state_version;
    char servers[SERVERS_TEXT_BYTES];    /* the list that a client should use from now on */
    char answered[SERVER_ADDRESS_BYTES]; /* the address of the member that answered */
};

/* Asks the tool's servers, with the tool's key. Returns ERR_OK if a server answers and knows a leader. Otherwise `text`
 * has the reason. Prints nothing. */
int cluster_ask(struct tool *tool, struct cluster *cluster, char *text, size_t text_len);

#endif
