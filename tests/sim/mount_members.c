/* Checks the invariant Members (check.h). The second counts only while the replica's messages reach the mount. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "fs/client/client_internal.h"
#include "replica/runtime/leader/members.h"
#include "tests/sim/mount.h"
#include "tests/sim/server_internal.h"

enum { LOOK_US = 50 * MS, LEARN_US = 1000 * MS };

static bool knows_member(const struct servers *servers, const struct listed *listed)
{
    char address[MEMBER_PLACE_BYTES];
    snprintf(address, sizeof address, "%s:%u", listed->place.host, listed->place.client_port);
    for (size_t i = 0; i < servers->count; i++)
        if (!servers->list[i].gone && strcmp(servers->list[i].address, address) == 0)
            return true;
    return false;
}

/* Returns NULL unless the mount has a session, and hears a replica that leads or follows. */
static const struct replica *find_replica(struct mount *mount)
{
    struct client_info info;
    unsigned index;
    if (!mount_server(mount, &index) || !network_flows(mount->cluster, index, mount->process.end, LOOK_US))
        return NULL;
    const struct replica *replica = mount->cluster->servers[index]->replica;
    mount_info(mount, &info);
    return info.state == CLIENT_CONNECTED && replica->serving ? replica : NULL;
}

/* Returns the zxid of the replica's list if the mount does not know one of its members, or else 0. */
static uint64_t find_owed(struct mount *mount)
{
    const struct replica *replica = find_replica(mount);
    struct membership members;
    uint64_t zxid;
    if (!replica || !members_now(replica, &members, &zxid))
        return 0;
    for (size_t i = 0; i < members.count; i++)
        if (!knows_member(&mount->client->servers, &members.list[i]))
            return zxid;
    return 0;
}

static void run_look(struct cluster *cluster, struct event *event)
{
    struct mount *mount = cluster->mounts[event->tag];
    const uint64_t owed_zxid = find_owed(mount);
    if (owed_zxid == 0 || mount->owed_zxid == 0)
        mount->owed_us = cluster->now_us;
    mount->owed_zxid = owed_zxid;
    if (cluster->now_us - mount->owed_us >= LEARN_US)
        violated(cluster, "Members", "mount %u does not know the members of zxid %" PRIx64 " after a second",
                 mount->index, owed_zxid);
    event_add(cluster, *event, LOOK_US);
}

void mount_watch_members(struct mount *mount)
{
    event_add(mount->cluster, (struct event){.run = run_look, .end = ENDS_MAX, .tag = mount->index}, LOOK_US);
}
