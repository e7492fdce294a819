#include "tests/sim/liveness.h"

#include <inttypes.h>

#include "tests/sim/check.h"
#include "tests/sim/members.h"
#include "tests/sim/mount.h"
#include "tests/sim/network.h"
#include "tests/sim/server.h"
#include "tests/sim/zk.h"

enum {
    PATIENCE_US = 15000 * MS,
    AMBUSH_PATIENCE_US = 12000 * MS
}; /* more than the longest session and the longest request */

enum { SECOND_US = 1000 * MS, LAST_PAUSE_US = 3 * SECOND_US };

/* As many as a majority, of those whose disks hold what they promised; all of them where some may have no vote. A full
 * disk can keep a founder from getting its vote. */
static unsigned choose(struct cluster *cluster)
{
    const bool all = cluster->options.members || cluster->options.small_disks;
    unsigned chosen = 0, wanted = all ? cluster->server_count : cluster->server_count / 2 + 1;
    unsigned from = (unsigned)pick(cluster, cluster->server_count);
    for (unsigned i = 0; i < cluster->server_count && wanted > 0; i++) {
        unsigned index = (from + i) % cluster->server_count;
        struct server_view view;
        server_view(cluster->servers[index], &view);
        if (!view.voter || view.damaged)
            continue;
        chosen |= 1u << index;
        wanted--;
    }
    return chosen;
}

static void set_ways(struct cluster *cluster, unsigned from, unsigned to, bool cut)
{
    network_cut(cluster, from, to, cut);
    network_clog(cluster, from, to, 0);
    network_delay(cluster, from, to, (struct lateness){0});
}

/* A replica that is not well is cut off from those that are, in one way or both; or it reaches them all, however broken
 * it is. (One that reaches only some of them could lead these, and the others would have nobody to follow.) */
static void heal_links(struct cluster *cluster, unsigned end, unsigned well)
{
    bool is_well = end >= SERVERS_MAX || (well >> end & 1);
    uint64_t cuts = is_well ? 0 : pick(cluster, 4);
    for (unsigned other = 0; other < cluster->server_count; other++)
        if (other != end && (well >> other & 1)) {
            set_ways(cluster, end, other, cuts & 1);
            set_ways(cluster, other, end, cuts & 2);
        }
}

static void heal_network(struct cluster *cluster, unsigned well)
{
    network_config(cluster)->loss_per_10000 = 0;
    /* A duplicate can overtake earlier packets, which ends the link. */
    network_config(cluster)->duplicate_per_mille = 0;
    for (unsigned i = 0; i < cluster->server_count; i++)
        heal_links(cluster, i, well);
    for (unsigned i = 0; i < cluster->mount_count; i++)
        heal_links(cluster, SERVERS_MAX + i, well);
}

static void run_judge(struct cluster *cluster, struct event *event)
{
    unsigned well = (unsigned)event->tag;
    uint64_t committed = event->life;
    if (cluster->options.members && !members_suffice(cluster, well))
        return; /* A replica has lost its disk in the moment in which it got its vote. */
    for (unsigned i = 0; i < cluster->server_count; i++) {
        struct server_view view;
        if (!(well >> i & 1) || !members_list(cluster, i + 1))
            continue;
        server_view(cluster->servers[i], &view);
        bool between = cluster->counter_last != 0; /* terms are short: it may be between two */
        if (!view.leading && !view.following && !between)
            violated(cluster, "Liveness", "replica %u neither leads nor follows", view.id);
        else if (view.applied < committed)
            violated(cluster, "Liveness", "replica %u has applied %" PRIx64 ", but %" PRIx64 " was committed", view.id,
                     view.applied, committed);
    }
    check_settled(cluster, cluster->options.duration_ms / 2 * MS);
    for (unsigned i = 0; i < cluster->mount_count; i++)
        mount_settled(cluster->mounts[i], event->other * (uint64_t)MS, committed);
    if (2u * (unsigned)__builtin_popcount(well) > cluster->server_count) /* else clients may not find one in time */
        zk_settled(cluster, event->other * (uint64_t)MS);
}

/* On a small disk, a burst can make a replica full until its snapshot is written. The judgement looks at one moment,
 * so no such pause may begin just before it. A replica that is full gets no help, and must recover by itself. */
static void run_end_pauses(struct cluster *cluster, struct event *event)
{
    for (unsigned i = 0; i < cluster->server_count; i++)
        if (event->tag >> i & 1)
            server_unlimit_disk_unless_full(cluster->servers[i]);
}

/* By now everything goes well; what is asked from now on must succeed. */
static void run_expect(struct cluster *cluster, struct event *event)
{
    struct event judge = {.run = run_judge, .end = ENDS_MAX, .tag = event->tag};
    uint64_t left_us = cluster->options.duration_ms * MS - cluster->now_us;
    judge.other = (unsigned)(cluster->now_us / MS);
    judge.life = check_committed(cluster);
    event_add(cluster, judge, left_us - MS);
    for (uint64_t before_us = LAST_PAUSE_US; before_us > 0 && before_us < left_us; before_us -= SECOND_US)
        event_add(cluster, (struct event){.run = run_end_pauses, .end = ENDS_MAX, .tag = event->tag},
                  left_us - before_us);
}

void liveness_begin(struct cluster *cluster)
{
    unsigned well = choose(cluster);
    trace(cluster, "all is well again for the replicas of the set %x and for the mounts", well);
    heal_network(cluster, well);
    for (unsigned i = 0; i < cluster->server_count; i++) {
        struct server *server = cluster->servers[i];
        if (well >> i & 1) {
            server_enlarge_disk(server);
            server_heal_disk(server);
            server_go_on(server);
            if (server_life(server) == 0)
                server_start(server);
        } else {
            server_hold(server, chance(cluster, 500));
        }
    }
    for (unsigned i = 0; i < cluster->mount_count; i++)
        mount_goes_on(cluster->mounts[i]);
    event_add(cluster, (struct event){.run = run_expect, .end = ENDS_MAX, .tag = well},
              cluster->options.ambushes ? AMBUSH_PATIENCE_US : PATIENCE_US);
}
