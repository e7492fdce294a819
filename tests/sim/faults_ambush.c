/* The faults of cluster_options.ambushes. Each strikes a replica in the middle of a step on which safety rests. Faults
 * at random times hardly ever meet those few milliseconds. */
#include <errno.h>

#include "tests/sim/faults.h"
#include "tests/sim/network.h"
#include "tests/sim/server_internal.h"

enum {
    FIRST_MS = 1500, /* The ensemble is founded by then. */
    REST_MS = 7000,  /* on average, between two ambushes at one kind of moment */
    STRIKE_PER_MILLE = 400,
    CALLS_MOST = 8, /* A step takes about so many calls of the disk, or sends. */
    HEAL_MOST_MS = 1200,
    LATE_MS = 200, /* A late heartbeat misses its session's expiry by at most this. */
};

enum blow {
    BLOW_CRASH,
    BLOW_POWER,
    BLOW_DISK_ERROR,
    BLOW_DISK_FULL,
    BLOW_STALL,
    BLOW_STALL_THEN_FULL, /* The replica loses entries that it has applied. */
    BLOW_ISOLATION,
    BLOW_ISOLATION_THEN_KILL, /* The replica starts with entries that the next leader lacks. */
    BLOW_DELAY,
    BLOWS
};

static void set_isolated(struct cluster *cluster, unsigned index, bool is_isolated)
{
    for (unsigned other = 0; other < cluster->server_count; other++) {
        if (other == index)
            continue;
        network_cut(cluster, index, other, is_isolated);
        network_cut(cluster, other, index, is_isolated);
    }
}

static void run_heal(struct cluster *cluster, struct event *event)
{
    struct server *server = cluster->servers[event->other];
    if (cluster->healed)
        return;
    if (event->tag == BLOW_ISOLATION)
        set_isolated(cluster, server->index, false);
    else
        server_heal_disk(server);
}

static void schedule(struct server *server, void (*run)(struct cluster *, struct event *), enum blow blow,
                     uint64_t delay_us)
{
    event_add(server->cluster, (struct event){.run = run, .end = ENDS_MAX, .other = server->index, .tag = blow},
              delay_us);
}

/* The second half of a blow. */
static void run_sequel(struct cluster *cluster, struct event *event)
{
    struct server *server = cluster->servers[event->other];
    if (cluster->healed)
        return;
    if (event->tag == BLOW_STALL_THEN_FULL) {
        server_fail_disk(server, 1, UINT64_MAX / 2, ENOSPC);
    } else if (server->life != 0) {
        server_crash(server, PROCESS_KILLED);
        server_start(server);
    }
}

/* The replica hears its peers late, so several questions are under way, and some answers come in a later term. */
static void delay_peers(struct cluster *cluster, unsigned index, uint64_t for_us)
{
    for (unsigned other = 0; other < cluster->server_count; other++) {
        const struct lateness lateness = {
            .latency_us = pick_between(cluster, 40, 400) * MS, .rate = MIB, .until_us = cluster->now_us + for_us};
        if (other != index)
            network_delay(cluster, other, index, lateness);
    }
}

static void strike(struct server *server, enum blow blow)
{
    struct cluster *cluster = server->cluster;
    const uint64_t calls = pick_between(cluster, 1, CALLS_MOST), for_us = pick_between(cluster, 200, HEAL_MOST_MS) * MS;
    if (blow == BLOW_CRASH)
        server_crash_at_effect(server, (unsigned)calls);
    else if (blow == BLOW_POWER)
        server_cut_power_at_call(server, calls);
    else if (blow == BLOW_DISK_ERROR)
        server_fail_disk(server, calls, 1, EIO);
    else if (blow == BLOW_DISK_FULL)
        server_fail_disk(server, calls, UINT64_MAX / 2, ENOSPC);
    else if (blow == BLOW_STALL || blow == BLOW_STALL_THEN_FULL)
        server_slow_disk(server, for_us / 2);
    else if (blow == BLOW_ISOLATION || blow == BLOW_ISOLATION_THEN_KILL)
        set_isolated(cluster, server->index, true);
    else
        delay_peers(cluster, server->index, 2 * for_us);
    if (blow == BLOW_STALL_THEN_FULL || blow == BLOW_ISOLATION_THEN_KILL)
        schedule(server, run_sequel, blow, for_us * 3 / 4);
    if (blow != BLOW_DELAY)
        schedule(server, run_heal, blow == BLOW_ISOLATION_THEN_KILL ? BLOW_ISOLATION : blow, for_us);
}

void faults_at_moment(struct server *server, enum critical_moment moment)
{
    struct cluster *cluster = server->cluster;
    uint64_t *rests_until_us = &cluster->ambush_rests_us[moment];
    if (!cluster->options.ambushes || cluster->healed || cluster->now_us < *rests_until_us + FIRST_MS * (uint64_t)MS ||
        !chance(cluster, STRIKE_PER_MILLE))
        return;
    const enum blow blow = (enum blow)pick(cluster, BLOWS);
    trace(cluster, "fault: ambush %d on %u at moment %d", blow, server->id, moment);
    *rests_until_us = cluster->now_us + pick(cluster, 2 * (uint64_t)REST_MS * MS);
    cluster->outcome->counts.ambushes++;
    strike(server, blow);
}

void faults_at_action(struct server *server, const struct zab_action *action)
{
    if (action->kind == ZAB_SET_EPOCHS)
        faults_at_moment(server, action->epochs.accepted > action->epochs.current ? AT_PROMISE : AT_NEW_LEADER);
    else if (action->kind == ZAB_TRUNCATE)
        faults_at_moment(server, AT_TRUNCATION);
    else if (action->kind == ZAB_EXPECT_SNAPSHOT)
        faults_at_moment(server, AT_SNAPSHOT);
    else if (action->kind == ZAB_INSTALL_SNAPSHOT)
        faults_at_moment(server, AT_INSTALLATION);
    else if (action->kind == ZAB_ROLE && action->role == ZAB_LEADING)
        faults_at_moment(server, AT_TAKEOVER);
    else if (action->kind == ZAB_BARRIER_DONE)
        faults_at_moment(server, AT_BARRIER);
}

/* --- late heartbeats --- */

/* The close takes a while to be committed, so the session's late heartbeats meet it. */
void faults_at_expiry(struct server *leader)
{
    struct cluster *cluster = leader->cluster;
    faults_at_moment(leader, AT_EXPIRY);
    if (!cluster->options.ambushes || cluster->healed || !chance(cluster, STRIKE_PER_MILLE))
        return;
    for (unsigned i = 0; i < cluster->server_count; i++) {
        server_slow_disk(cluster->servers[i], pick_between(cluster, 50, 200) * MS);
        schedule(cluster->servers[i], run_heal, BLOW_STALL, (uint64_t)LATE_MS * MS);
    }
}

/* All that a mount sends arrives at about the time at which its session expires. */
static void run_late_mount(struct cluster *cluster, struct event *event)
{
    const unsigned mount = SERVERS_MAX + (unsigned)pick(cluster, cluster->mount_count);
    const uint64_t latency_us = (cluster->options.session_ms - LATE_MS + pick(cluster, 2 * (uint64_t)LATE_MS)) * MS;
    if (cluster->healed)
        return;
    trace(cluster, "fault: mount %u is heard late", mount - SERVERS_MAX);
    for (unsigned i = 0; i < cluster->server_count; i++)
        network_delay(cluster, mount, i, (struct lateness){latency_us, MIB, cluster->now_us + latency_us});
    event_add(cluster, *event, pick(cluster, (uint64_t)REST_MS * MS));
}

void faults_delay_mounts(struct cluster *cluster)
{
    event_add(cluster, (struct event){.run = run_late_mount, .end = ENDS_MAX, .other = ENDS_MAX},
              (FIRST_MS + pick(cluster, REST_MS)) * MS);
}
