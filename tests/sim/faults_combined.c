/* The faults that only the combined scene has. faults.c adds crashes and stalls, and members.c changes the members. */
#include <errno.h>
#include <inttypes.h>

#include "tests/sim/faults.h"
#include "tests/sim/mount.h"
#include "tests/sim/network.h"
#include "tests/sim/server.h"

enum { FIRST_MS = 3000, PACE_MS = 1500 };

/* The event does not wait for the stalled server or mount that it concerns. */
static void schedule(struct cluster *cluster, void (*run)(struct cluster *, struct event *), unsigned end, uint64_t tag,
                     uint64_t delay_ms)
{
    event_add(cluster, (struct event){.run = run, .end = ENDS_MAX, .other = end, .tag = tag}, delay_ms * MS);
}

/* Returns a server that leads, or any server if none does. */
static unsigned find_leader(struct cluster *cluster)
{
    struct server_view view;
    for (unsigned i = 0; i < cluster->server_count; i++) {
        server_view(cluster->servers[i], &view);
        if (view.leading)
            return i;
    }
    return (unsigned)pick(cluster, cluster->server_count);
}

static unsigned pick_other(struct cluster *cluster, unsigned server)
{
    return (server + 1 + (unsigned)pick(cluster, cluster->server_count - 1)) % cluster->server_count;
}

/* --- late links --- */

static void delay_way(struct cluster *cluster, unsigned from, unsigned to, uint64_t latency_ms)
{
    const struct lateness lateness = {.latency_us = latency_ms * MS,
                                      .rate = pick_between(cluster, 8000, 60000),
                                      .until_us = cluster->now_us + pick_between(cluster, 2000, 6000) * MS};
    trace(cluster, "fault: the way from end %u to end %u is %" PRIu64 " ms late, at %" PRIu64 " bytes a second", from,
          to, latency_ms, lateness.rate);
    network_delay(cluster, from, to, lateness);
}

static void delay_link(struct cluster *cluster)
{
    const unsigned server = chance(cluster, 600) ? find_leader(cluster) : pick_other(cluster, 0);
    const unsigned other = chance(cluster, 800) ? pick_other(cluster, server)
                                                : SERVERS_MAX + (unsigned)pick(cluster, cluster->mount_count);
    const bool is_outgoing = chance(cluster, 700);
    delay_way(cluster, is_outgoing ? server : other, is_outgoing ? other : server, pick_between(cluster, 500, 4000));
}

/* --- a briefly full disk --- */

static void run_free_disk(struct cluster *cluster, struct event *event)
{
    server_heal_disk(cluster->servers[event->other]);
}

/* Either every write fails, as on a filesystem that copies on write, or only the log's next segment does not fit. Slow
 * syncs make entries of every kind wait at that moment: durable ones that are not applied, and others behind them. */
static void fill_disk(struct cluster *cluster)
{
    const unsigned leader = find_leader(cluster), index = chance(cluster, 700) ? leader : pick_other(cluster, leader);
    struct server *server = cluster->servers[index];
    trace(cluster, "fault: the disk of %u is briefly full", index + 1);
    server_slow_disk(server, pick_between(cluster, 20, 200) * MS);
    if (chance(cluster, 250))
        server_fail_disk(server, pick_between(cluster, 1, 12), UINT64_MAX / 2, ENOSPC);
    else
        server_fill_disk(server);
    schedule(cluster, run_free_disk, index, 0, pick_between(cluster, 500, 2500));
}

/* --- a site that falls behind --- */

/* Cuts an end off from all servers but the site's, or joins it again. */
static void set_cut(struct cluster *cluster, unsigned end, unsigned site, bool is_cut)
{
    for (unsigned server = 0; server < cluster->server_count; server++) {
        if (server == site)
            continue;
        network_cut(cluster, end, server, is_cut);
        network_cut(cluster, server, end, is_cut);
    }
}

static void run_join(struct cluster *cluster, struct event *event)
{
    if (!cluster->healed)
        set_cut(cluster, event->other, (unsigned)event->tag, false);
}

/* The follower gives up before its answer arrives, and keeps the link. The leader still begins the snapshot. */
void faults_at_promise(struct cluster *cluster, unsigned follower, unsigned leader)
{
    struct server_view view;
    if (!cluster->options.combined || cluster->healed)
        return;
    server_view(cluster->servers[follower], &view);
    if (view.applied < server_log(cluster->servers[leader])->floor && chance(cluster, 300))
        delay_way(cluster, follower, leader, pick_between(cluster, ZAB_PHASE_MS, (uint64_t)2 * ZAB_PHASE_MS));
}

void faults_at_snapshot(struct cluster *cluster, unsigned leader, unsigned follower)
{
    if (!cluster->options.combined || cluster->healed)
        return;
    if (network_flows(cluster, follower, leader, (uint64_t)ZAB_SILENCE_MS * MS) && !chance(cluster, 100)) {
        delay_way(cluster, leader, follower, 0);
        return;
    }
    trace(cluster, "fault: %u is cut off from all but %u, which gets its snapshot late", leader + 1, follower + 1);
    const uint64_t latency_ms = pick_between(cluster, 2000, 4000);
    delay_way(cluster, leader, follower, latency_ms);
    for (unsigned other = 0; other < cluster->server_count; other++) {
        if (other == leader || other == follower)
            continue;
        network_cut(cluster, leader, other, true);
        network_cut(cluster, other, leader, true);
    }
    schedule(cluster, run_join, leader, leader, latency_ms);
}

/* A follower is cut off until the others have purged their logs. Some mounts reach only that follower, and read from it
 * without a leader. */
static void isolate_site(struct cluster *cluster)
{
    const unsigned site = pick_other(cluster, find_leader(cluster));
    const uint64_t for_ms = pick_between(cluster, 3000, 7000);
    trace(cluster, "fault: the site of %u is cut off for %" PRIu64 " ms", site + 1, for_ms);
    set_cut(cluster, site, site, true);
    schedule(cluster, run_join, site, site, for_ms);
    for (unsigned i = 1; i < cluster->mount_count; i++) {
        if (!chance(cluster, 600))
            continue;
        set_cut(cluster, SERVERS_MAX + i, site, true);
        schedule(cluster, run_join, SERVERS_MAX + i, site, for_ms + pick_between(cluster, 2000, 5000));
    }
}

/* --- the scene --- */

static void run_fault(struct cluster *cluster, struct event *event)
{
    if (cluster->healed)
        return;
    if (chance(cluster, cluster_is_alone(cluster) ? 800 : 300))
        fill_disk(cluster);
    else
        delay_link(cluster);
    event_add(cluster, *event, spread(cluster, (uint64_t)PACE_MS * MS));
}

/* Outages do not overlap, because the others must commit enough for a snapshot meanwhile. */
static void run_outage(struct cluster *cluster, struct event *event)
{
    if (cluster->healed)
        return;
    if (!cluster_is_alone(cluster))
        isolate_site(cluster);
    event_add(cluster, *event, pick_between(cluster, 8000, 11000) * MS);
}

void faults_combine(struct cluster *cluster)
{
    network_config(cluster)->duplicate_per_mille = 0; /* A duplicate would overtake late messages, and end the link. */
    schedule(cluster, run_outage, 0, 0, pick_between(cluster, FIRST_MS / 2, FIRST_MS));
    schedule(cluster, run_fault, 0, 0, FIRST_MS);
}
