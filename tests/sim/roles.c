#include "tests/sim/roles.h"

#include <assert.h>
#include <stdio.h>

#include "tests/sim/server_internal.h"

enum { REPLICAS = 3 };

struct roles start_ensemble(struct cluster *cluster)
{
    unsigned leader = 0;
    operator_start(cluster, THREE_MEMBERS, THREE_MEMBERS, PLAIN);
    expect_ensemble(cluster, THREE_MEMBERS, NULL);
    if (cluster->outcome->failed) /* The script cannot go on without a leader. */
        fprintf(stderr, "%s\n", cluster->outcome->text);
    assert(!cluster->outcome->failed);
    while (!replica_leads(cluster->servers[leader]->replica))
        leader++;
    return (struct roles){cluster->servers[leader], cluster->servers[(leader + 1) % REPLICAS],
                          cluster->servers[(leader + 2) % REPLICAS]};
}

void cut_off(const struct server *server, bool cut)
{
    const char machine[] = {(char)('1' + server->index), '\0'};
    operator_cut(server->cluster, machine, cut);
}

void restart(struct server *server, enum power power)
{
    server_crash(server, power);
    server_start(server);
}
