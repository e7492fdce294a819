#include "fs/pactctl/setup/member_site.h"

#include "fs/pactctl/setup/cluster.h"
#include "fs/pactctl/setup/place.h"
#include "proto/net/port.h"

/* A replica listens at all addresses if no interface has its own. That is so on a clone, and also behind NAT. */
static enum replica_answer ask_local_process(const struct host *host)
{
    struct member_place local = {.host = "127.0.0.1", .client_port = host->replica.place.client_port};
    if (*host->replica.listen != '\0')
        memcpy(local.host, host->replica.listen, sizeof local.host);
    return cluster_ask_replica(host->tool, place_client_address(&local).text, host->replica.id);
}

enum member_site member_site_find(const struct host *host, const struct data_dir *data)
{
    const struct replica_config *replica = &host->replica;
    const struct place_text address = place_client_address(&replica->place);
    const bool has_address = address_is_here(address.text);
    const enum replica_answer answer = cluster_ask_replica(host->tool, address.text, replica->id);
    if (answer == REPLICA_SILENT)
        return has_address || *replica->listen != '\0' ? SITE_UNKNOWN : SITE_UNCLAIMED;
    if (!data_dir_is_in_use(data)) /* A command line may have given this host's replica another directory. */
        return replica->has_data || !has_address ? SITE_ELSEWHERE : SITE_UNKNOWN;
    const bool is_local = has_address && *replica->listen == '\0';
    const enum replica_answer local = is_local ? answer : ask_local_process(host);
    if (local == REPLICA_ALONE)
        return answer == REPLICA_SERVING ? SITE_ELSEWHERE : SITE_ISOLATED;
    return local == REPLICA_SERVING && has_address ? SITE_HERE : SITE_UNKNOWN;
}
