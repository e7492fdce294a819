#include "tests/sim/slow.h"

#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "tests/sim/carrier.h"
#include "tests/sim/mount.h"
#include "tests/sim/server.h"
#include "tests/sim/zk.h"

enum {
    STEP_MS = 500,
    SOONEST_BOUND_MS = 3000, /* This bound holds once the slow parts have shown themselves. */
    BOUND_MS = DEFAULT_OP_TIMEOUT_MS,
    SETTLE_MS = 15000,
    ELECTION_MS = 250, /* what a failover may take beyond the silence */
    ELECTION_SYNCS = 15,
    SNAPSHOT_SYNCS = 5,
    STALE_STEPS = 10,
    TOLERATED_MS = LIMIT_DISK_WAIT_MS * 95 / 100, /* A replica's clock may run fast. */
    RECOVERY_MS = 1000 + STEP_MS,                 /* A quick sync must follow a second without slow syncs. */
    LEAST_RATE = 2000,                            /* These bytes a second carry the heartbeats and the small writes. */
    ENOUGH_RATE = 50000,                          /* These bytes a second are well above what the programs write. */
};

struct scene {
    struct cluster *cluster;
    uint64_t bound_ms;   /* 0: no majority is healthy */
    unsigned far_mounts; /* These have slow links of their own, so no bound holds for them. */
    bool keeps_sessions;
    uint64_t committed[STALE_STEPS]; /* at the last steps */
    size_t steps;
    uint64_t bulk_bytes;
    uint64_t leader_stall_ms;           /* the sum of the leader's stalls since its disk last recovered */
    bool has_settled;                   /* The ensemble has had the time to find its slow members. */
    unsigned thin_servers;              /* a bit for each server with slow links */
    uint64_t at_thin_us[ENDS_MAX];      /* when each mount last was the client of such a server */
    uint64_t leader_bytes[SERVERS_MAX]; /* what each server had received from the others when it last led */
};

/* --- the checks of each step --- */

static uint64_t bytes_from_servers(const struct cluster *cluster, unsigned index)
{
    uint64_t bytes = 0;
    for (unsigned i = 0; i < cluster->server_count; i++)
        bytes += carrier_load(cluster, index, i).received_bytes;
    return bytes;
}

/* The short bound is for the clients of the healthy majority. A thin link can serve a mount well until a large change
 * comes, so only then has that mount a reason to move. */
static void judge_mount(struct scene *scene, struct mount *mount)
{
    struct cluster *cluster = scene->cluster;
    struct client_info info;
    const uint64_t waited_ms = (cluster->now_us - mount->done_called_us) / MS;
    mount_info(mount, &info);
    if (mount->position < scene->committed[scene->steps % STALE_STEPS] && !info.is_stale)
        violated(cluster, "Stale", "mount %u has been behind for %d ms, and does not say so", mount->index,
                 STALE_STEPS * STEP_MS);
    if (info.replica != 0 && scene->thin_servers >> (info.replica - 1) & 1)
        scene->at_thin_us[mount->index] = cluster->now_us;
    const bool is_of_majority = scene->at_thin_us[mount->index] < mount->done_called_us;
    const uint64_t bound_ms = scene->has_settled && is_of_majority ? SOONEST_BOUND_MS : scene->bound_ms;
    if (bound_ms && !(scene->far_mounts >> mount->index & 1) && waited_ms > bound_ms + STEP_MS)
        violated(cluster, "Bound", "no write of mount %u has finished for %" PRIu64 " ms", mount->index, waited_ms);
}

/* Returns the index of the leader, or the number of servers. */
static unsigned find_leader(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->server_count; i++) {
        struct server_view view;
        server_view(cluster->servers[i], &view);
        if (view.leading)
            return i;
    }
    return cluster->server_count;
}

/* Returns whether every replica leads or follows, and has no slow sync under way. */
static bool has_recovered(const struct scene *scene)
{
    const struct cluster *cluster = scene->cluster;
    for (unsigned i = 0; i < cluster->server_count; i++) {
        struct server_view view;
        server_view(cluster->servers[i], &view);
        if (!(view.leading || view.following) || server_waits_for_disk(cluster->servers[i]))
            return false;
    }
    return true;
}

static void play(struct scene *scene, uint64_t for_ms)
{
    struct cluster *cluster = scene->cluster;
    for (uint64_t ms = 0; ms < for_ms && !cluster->outcome->failed; ms += STEP_MS) {
        for (unsigned i = 0; i < cluster->mount_count; i++)
            work_touch(cluster->mounts[i], "k0");
        cluster_pass(cluster, STEP_MS);
        if (scene->keeps_sessions && cluster->outcome->counts.expiries > 0)
            violated(cluster, "Session", "a session has ended");
        for (unsigned i = 0; i < cluster->mount_count; i++)
            judge_mount(scene, cluster->mounts[i]);
        const unsigned leader = find_leader(cluster);
        if (leader < cluster->server_count)
            scene->leader_bytes[leader] = bytes_from_servers(cluster, leader);
        scene->committed[scene->steps++ % STALE_STEPS] = check_committed(cluster);
    }
}

/* --- what happens --- */

/* Picks each doubling of the range about equally often. */
static uint64_t pick_scale(struct cluster *cluster, uint64_t least, uint64_t most)
{
    const uint64_t from = least << pick(cluster, (uint64_t)(64 - __builtin_clzll(most / least)));
    return pick_between(cluster, from, 2 * from < most ? 2 * from : most);
}

/* Narrows the links from the end, those to the end, or both. */
static void narrow_links(struct cluster *cluster, unsigned end, uint64_t rate)
{
    const uint64_t ways = pick_between(cluster, 1, 3);
    trace(cluster, "fault: end %u has links of %" PRIu64 " bytes a second (%s%s)", end + 1, rate,
          ways & 1 ? "out " : "", ways & 2 ? "in" : "");
    for (unsigned other = 0; other < ENDS_MAX; other++) {
        if (other != end && (ways & 1))
            network_narrow(cluster, end, other, rate);
        if (other != end && (ways & 2))
            network_narrow(cluster, other, end, rate);
    }
}

static void slow_down_disk(struct cluster *cluster, unsigned index, uint64_t sync_ms)
{
    trace(cluster, "fault: each sync of %u takes %" PRIu64 " ms", index + 1, sync_ms);
    server_slow_disk(cluster->servers[index], sync_ms * MS);
}

/* Unless the file `stays`, it is removed in the same entry. No view gets it then, so their checks spend no time on it.
 */
static void write_bulk(struct scene *scene, struct mount *mount, size_t len, bool stays)
{
    const struct where at = {ROOT_ID, bytes_of_text("bulk")};
    uint64_t *data = mem_new(len + sizeof *data);
    *data = check_next_uid(scene->cluster);
    struct request ops[] = {
        {.kind = OP_CREATE, .create = {.at = at, .kind = KIND_FILE, .mode = 0644, .data = {data, len}}},
        {.kind = OP_DELETE, .delete = {.at = at, .version = NO_VERSION_CHECK}}};
    trace(scene->cluster, "mount %u writes %zu bytes", mount->index, len);
    work_submit(mount, (struct op){.type = DO_TOUCH, .value = *data},
                &(struct request){.kind = OP_MULTI, .multi = {ops, stays ? 1 : 2}});
    scene->bulk_bytes += len;
    free(data);
}

static void write_bulks(struct scene *scene, uint64_t count, uint64_t most_bytes)
{
    struct cluster *cluster = scene->cluster;
    for (uint64_t i = 0; i < count; i++) {
        write_bulk(scene, cluster->mounts[pick(cluster, cluster->mount_count)],
                   pick_between(cluster, most_bytes / 4, most_bytes), false);
        play(scene, pick(cluster, 3000));
    }
}

/* --- the scenes --- */

static void play_slow_minority(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t first = chance(cluster, 700) ? find_leader(cluster) : pick(cluster, cluster->server_count);
    for (uint64_t left = pick_between(cluster, 1, cluster->server_count / 2); left-- > 0;) {
        const unsigned index = (unsigned)((first + cluster->server_count - left) % cluster->server_count);
        scene->bound_ms += left ? BOUND_MS / 2 : 0; /* Each slow member may have to be found out in turn. */
        if (chance(cluster, 400)) {
            slow_down_disk(cluster, index, pick_scale(cluster, 40, 5000));
        } else {
            narrow_links(cluster, index, pick_scale(cluster, 300, 500000));
            scene->thin_servers |= 1u << index;
        }
    }
    write_bulks(scene, pick(cluster, 3), LIMIT_DATA_BYTES / 2);
    play(scene, scene->bound_ms + BOUND_MS / 2);
    scene->bound_ms = BOUND_MS;
    scene->has_settled = true;
    play(scene, SETTLE_MS / 2);
}

static void play_slow_disks(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t sync_ms = pick_scale(cluster, 150, 5000);
    struct server *leader = cluster->servers[find_leader(cluster) % cluster->server_count];
    scene->bound_ms = 0;
    for (unsigned i = 0; i < cluster->server_count; i++)
        slow_down_disk(cluster, i, sync_ms);
    play(scene, pick(cluster, 2) * 2 * sync_ms);
    if (chance(cluster, 700))
        server_crash(leader, PROCESS_KILLED);
    /* No session is confirmed during an election, or while the loop writes a snapshot, as it does in the simulator. */
    scene->keeps_sessions =
        (server_life(leader) == 0 ? ELECTION_SYNCS : SNAPSHOT_SYNCS) * sync_ms < DEFAULT_SESSION_TIMEOUT_MS;
    if (server_life(leader) == 0 && chance(cluster, 700))
        server_start(leader);
    play(scene, 3000 + 20 * sync_ms);
    const uint64_t terms = cluster->outcome->counts.leaders, committed = check_committed(cluster);
    play(scene, 5000 + 6 * sync_ms);
    if (find_leader(cluster) == cluster->server_count || cluster->outcome->counts.leaders != terms ||
        check_committed(cluster) == committed)
        violated(cluster, "Elected", "no leader stays and commits while a sync takes %" PRIu64 " ms", sync_ms);
}

static void play_thin_member(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const unsigned index = (unsigned)pick(cluster, cluster->server_count);
    const uint64_t rate = pick_scale(cluster, ENOUGH_RATE, 500000);
    struct server *member = cluster->servers[index];
    struct server_view view;
    narrow_links(cluster, index, rate);
    if (chance(cluster, 600))
        server_crash(member, PROCESS_KILLED);
    write_bulks(scene, pick_between(cluster, 1, 2), LIMIT_DATA_BYTES - KIB);
    play(scene, 1000);
    if (server_life(member) == 0)
        server_start(member);
    play(scene, 8000 + 2000 * scene->bulk_bytes / rate);
    server_view(member, &view);
    /* What a leader receives are its clients' requests, and no data that it fetches. */
    const uint64_t received_bytes = bytes_from_servers(cluster, index) - scene->leader_bytes[index];
    if (view.applied < scene->committed[scene->steps % STALE_STEPS] || (!view.following && !view.leading))
        violated(cluster, "CatchUp", "replica %u does not catch up at %" PRIu64 " bytes a second", view.id, rate);
    /* A change of the leader can cut a transfer short. Each leader may also try the link once. */
    if (received_bytes > 2 * scene->bulk_bytes + (uint64_t)cluster->server_count * PEER_BALLAST_BYTES)
        violated(cluster, "CatchUp", "replica %u has got %" PRIu64 " bytes for %" PRIu64, view.id, received_bytes,
                 scene->bulk_bytes);
}

static void play_thin_mount(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    struct mount *mount = cluster->mounts[pick(cluster, cluster->mount_count)];
    const uint64_t rate = pick_scale(cluster, LEAST_RATE, 64000);
    scene->far_mounts = 1u << mount->index;
    struct mount *writer = chance(cluster, 600) ? mount : cluster->mounts[pick(cluster, cluster->mount_count)];
    if (chance(cluster, 500)) { /* The link has then been measured as fast. */
        write_bulk(scene, writer, LIMIT_DATA_BYTES / 2, false);
        play(scene, 1000);
    }
    narrow_links(cluster, mount->process.end, rate);
    write_bulk(scene, writer, pick_between(cluster, 80000, 80000 + 14 * rate), true);
    play(scene, 25000);
    /* A mount whose heartbeats wait keeps its session by new connections, on each of which the bulk begins again. At
     * this rate, the bulk needs at most 16 seconds. */
    if (rate >= ENOUGH_RATE && cluster->now_us - mount->done_called_us > 20000 * MS)
        violated(cluster, "Progress", "no write of mount %u finishes at %" PRIu64 " bytes a second", mount->index,
                 rate);
}

/* No majority is well connected here, but no session may end, and the leaders must not take turns for ever. */
static void play_thin_ensemble(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t rate = pick_scale(cluster, ENOUGH_RATE, 500000);
    scene->bound_ms = 0;
    for (unsigned from = 0; from < cluster->server_count; from++)
        for (unsigned to = 0; to < cluster->server_count; to++)
            if (from != to)
                network_narrow(cluster, from, to, rate);
    trace(cluster, "fault: all replicas have links of %" PRIu64 " bytes a second", rate);
    write_bulks(scene, 1, LIMIT_DATA_BYTES / 2);
    play(scene, SETTLE_MS + 4000 * scene->bulk_bytes / rate);
    scene->bound_ms = SOONEST_BOUND_MS;
    play(scene, STEP_MS);
}

/* The disks of all replicas stall once, or those of some. Half of the stalls come with a warning. */
static void stall_disks(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t stall_ms = pick_scale(cluster, 300, 5000);
    const uint64_t which = chance(cluster, 600) ? UINT64_MAX : pick(cluster, 1u << cluster->server_count);
    const uint64_t steps_ms[] = {pick(cluster, 2) * 200, stall_ms, 0};
    scene->bound_ms = 0;
    for (size_t step = 0; step < 3; step++) {
        for (unsigned i = 0; i < cluster->server_count; i++)
            if (which >> i & 1)
                slow_down_disk(cluster, i, steps_ms[step]);
        play(scene, step < 2 ? STEP_MS : 0);
    }
    /* A sync that has begun keeps its time, and a new epoch takes two syncs at once. */
    for (uint64_t left_ms = 3 * stall_ms + STEP_MS; left_ms >= STEP_MS && !has_recovered(scene); left_ms -= STEP_MS)
        play(scene, STEP_MS);
}

enum blow { BLOW_KILL, BLOW_POWER, BLOW_FREEZE, BLOW_CUT, BLOW_HANG, BLOWS };

static void strike(struct cluster *cluster, unsigned index, enum blow blow, uint64_t for_ms)
{
    static const char *const names[BLOWS] = {"is killed", "loses its power", "freezes", "is cut off",
                                             "has a disk that hangs"};
    trace(cluster, "fault: %u %s", index + 1, names[blow]);
    if (blow == BLOW_KILL || blow == BLOW_POWER)
        server_crash(cluster->servers[index], blow == BLOW_KILL ? PROCESS_KILLED : POWER_LOST);
    else if (blow == BLOW_FREEZE)
        server_stall(cluster->servers[index], for_ms * MS);
    else if (blow == BLOW_HANG)
        server_slow_disk(cluster->servers[index], for_ms * MS);
    for (unsigned other = 0; other < cluster->server_count && blow == BLOW_CUT; other++) {
        if (other == index)
            continue;
        network_cut(cluster, index, other, true);
        network_cut(cluster, other, index, true);
    }
}

static bool have_all_written(const struct cluster *cluster, uint64_t since_us)
{
    for (unsigned i = 0; i < cluster->mount_count; i++)
        if (cluster->mounts[i]->done_called_us < since_us)
            return false;
    return true;
}

/* The bound is that of a healthy ensemble. A hang begins only with the next write, and needs no new leader if the
 * others' disks commit that write. */
static void await_failover(struct scene *scene, unsigned fallen, enum blow blow)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t terms = cluster->outcome->counts.leaders;
    const uint64_t bound_ms = (cluster->timing.silence_ms ? cluster->timing.silence_ms : ZAB_SILENCE_MS) + ELECTION_MS;
    for (unsigned i = 0; i < cluster->mount_count; i++)
        work_touch(cluster->mounts[i], "k0");
    const uint64_t from_us = cluster->now_us;
    cluster_pass(cluster, bound_ms);
    if (cluster->outcome->counts.leaders == terms && !(blow == BLOW_HANG && have_all_written(cluster, from_us)))
        violated(cluster, "Failover", "nobody has followed replica %u as the leader within %" PRIu64 " ms", fallen + 1,
                 bound_ms);
}

/* A stall, a recovery, and then the loss of the leader or of the replica at which a client holds the lock. */
static void play_sequel(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t for_ms = 2 * (uint64_t)ZK_TIMEOUT_MOST_MS;
    stall_disks(scene);
    play(scene, pick(cluster, 4000));
    const unsigned holder = zk_hold_lock(cluster, for_ms), leader = find_leader(cluster);
    if (leader == cluster->server_count) {
        violated(cluster, "Elected", "no leader has been elected after the stall");
        return;
    }
    const bool is_cut_off = cluster->options.holder_is_cut_off;
    const unsigned fallen = holder < cluster->server_count && (is_cut_off || chance(cluster, 500)) ? holder : leader;
    const enum blow blow = is_cut_off ? BLOW_CUT : (enum blow)pick(cluster, BLOWS);
    strike(cluster, fallen, blow, for_ms);
    if (fallen == leader)
        await_failover(scene, fallen, blow);
    play(scene, BOUND_MS / 2);
    scene->bound_ms = SOONEST_BOUND_MS;
    play(scene, for_ms - BOUND_MS / 2 - LINK_SILENCE_MS);
}

/* One sync of each of these replicas takes so long. */
static void stall_once(struct scene *scene, unsigned which, uint64_t stall_ms)
{
    struct cluster *cluster = scene->cluster;
    for (unsigned i = 0; i < cluster->server_count; i++)
        if (which >> i & 1)
            slow_down_disk(cluster, i, stall_ms);
    play(scene, STEP_MS);
    for (unsigned i = 0; i < cluster->server_count; i++)
        server_slow_disk(cluster->servers[i], 0);
    play(scene, stall_ms);
}

/* Stalls that are less than a second apart add up, and a leader may resign when their sum reaches LIMIT_DISK_WAIT_MS.
 * The rounds are that close, so the leader's disk gets time to recover before a stall that would exceed the limit. */
static void pause_before_overload(struct scene *scene, unsigned which, uint64_t stall_ms)
{
    if (!(which >> find_leader(scene->cluster) & 1)) {
        scene->leader_stall_ms = 0;
        return;
    }
    if (scene->leader_stall_ms + stall_ms > TOLERATED_MS) {
        play(scene, RECOVERY_MS);
        scene->leader_stall_ms = 0;
    }
    scene->leader_stall_ms += stall_ms;
}

/* Single syncs stall without warning. ZooKeeper then keeps its leader and its sessions. Only if a majority stalls may a
 * library give up waiting for a reply. */
static void play_stalls(struct scene *scene)
{
    struct cluster *cluster = scene->cluster;
    const uint64_t scripted_ms = cluster->options.stall_ms;
    scene->bound_ms = 0;
    for (int round = 0; round < 4; round++) {
        const struct cluster_counts before = cluster->outcome->counts, *now = &cluster->outcome->counts;
        const unsigned which = scripted_ms ? 1u << find_leader(cluster)
                                           : (unsigned)pick_between(cluster, 1, (1u << cluster->server_count) - 1);
        const uint64_t stall_ms = scripted_ms ? scripted_ms : pick_between(cluster, 1000, 5000);
        const bool is_minority = (unsigned)__builtin_popcount(which) <= cluster->server_count / 2;
        pause_before_overload(scene, which, stall_ms);
        stall_once(scene, which, stall_ms);
        if (now->leaders != before.leaders)
            violated(cluster, "Stall", "a stall has caused an election");
        if (now->client_expiries != before.client_expiries || (is_minority && now->disconnects != before.disconnects))
            violated(cluster, "Stall", "a client has lost its connection or its session");
        if (zk_awaits_reply(cluster, STEP_MS))
            violated(cluster, "Stall", "a client gets no reply after the stall");
    }
}

void slow_run(struct cluster *cluster)
{
    static void (*const plays[])(struct scene *) = {
        [SLOW_MINORITY] = play_slow_minority, [SLOW_DISKS] = play_slow_disks,    [SLOW_MEMBER] = play_thin_member,
        [SLOW_MOUNT] = play_thin_mount,       [SLOW_LINKS] = play_thin_ensemble, [SLOW_SEQUEL] = play_sequel,
        [SLOW_STALLS] = play_stalls};
    struct scene scene = {.cluster = cluster, .bound_ms = BOUND_MS, .keeps_sessions = true};
    play(&scene, 3000);
    plays[cluster->options.slow](&scene);
}
