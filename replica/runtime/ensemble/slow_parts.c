/* Acts on this replica's progress, and finds out whether its disk or one of its links is slow. Times are those of the
 * ticks (progress.h), so a pause of this process makes no link seem slow. */
#include <inttypes.h>

#include "proto/base/number.h"
#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/zookeeper/zk.h"

enum {
    STUCK_MS = 1500,     /* A follower whose pongs are acknowledged later could not hear its leader resign in time. */
    STATUS_MS = 5000,    /* A link with a queue gets a status only this often. */
    BALLAST_MS = 300000, /* The links are tried at most this often. */
    STAY_MS = 30000,     /* A ZooKeeper client that has found no better replica may stay for so long. */
};

/* --- in each turn --- */

/* A large entry needs seconds on a thin link, and each of its pieces is a sign of life. So is a beacon. */
void slow_parts_hear_pieces(struct replica *replica)
{
    const bool leads = zab_role(replica->ensemble.zab) == ZAB_LEADING;
    for (size_t i = 0; i < replica->ensemble.member_count; i++) {
        struct member *member = replica->ensemble.members[i];
        const struct link_load load = mesh_load(replica->ensemble.mesh, member->id);
        const uint64_t signs = load.beacons + load.received_bytes + (leads ? load.delivered_bytes : 0);
        if (member->greeted && signs > member->link.signs) {
            replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_HEARD, .peer = member->id});
            ensemble_run(replica);
        }
        member->link.signs = signs;
    }
}

/* --- at each tick --- */

/* Only people use this result. */
static void look_at_disk(struct replica *replica)
{
    struct slow_parts *slow = &replica->ensemble.slow;
    const uint64_t sync_ms = log_sync_usual_ms(&replica->log_sync);
    const bool is_slow =
        sync_ms >= LIMIT_SLOW_MS || (sync_ms >= SLOWER_MS && zab_syncs_slower(replica->ensemble.zab, sync_ms));
    if (is_slow && !slow->has_slow_disk)
        report(REPORT_WARN, "the disk is slow: a sync takes %" PRIu64 " ms", sync_ms);
    else if (!is_slow && slow->has_slow_disk)
        report(REPORT_INFO, "the disk is no longer slow");
    slow->has_slow_disk = is_slow;
}

static bool is_slow_link(const struct member *member)
{
    return member->link.delay_ms >= SLOWER_MS;
}

static void show_slow_link(const struct replica *replica, struct member *member)
{
    if (member->link.shown_ms <= replica->progress.ticks_ms)
        report(REPORT_WARN, "the link to member %u is slow", member->id);
    member->link.shown_ms = replica->progress.ticks_ms + SLOW_SHOWN_MS;
}

/* A link's delay is averaged like a replica's. The two are kept apart, because a link does not tell which end is at
 * fault. Otherwise the followers of a leader with thin links would abstain, and elect that leader again. */
static void look_at_link(struct replica *replica, struct member *member, const struct zab_peer_status *peer)
{
    struct zab *zab = replica->ensemble.zab;
    struct member_link *link = &member->link;
    const struct link_load load = mesh_load(replica->ensemble.mesh, member->id);
    const uint64_t age_ms = load.delay_ms - number_min(2 * load.empty_ms, load.delay_ms);
    link->delay_ms = progress_average(link->delay_ms, number_min(age_ms, LINK_SILENCE_MS), TICK_MS);
    zab_set_slow_link(zab, member->id, is_slow_link(member));
    if (is_slow_link(member) || peer->slow_link)
        show_slow_link(replica, member);
    link->takes_status = load.delay_ms < THIN_QUEUE_MS || replica->progress.ticks_ms % STATUS_MS == 0;
    if (is_slow_link(member) && member->id == zab_leader(zab) &&
        load.carrier_ms >= number_max(STUCK_MS, replica->silence_ms))
        ensemble_drop(replica, member, ERR_UNREACHABLE);
}

static bool is_known_slow(struct replica *replica, const struct zab_peer_status *peer)
{
    const struct member *member = peers_find(replica, peer->id);
    return member && (peer->slow_link || is_slow_link(member));
}

/* An idle link does not show how thin it is. If one link of the leader is slow, the leader therefore loads the others,
 * and so learns which end is at fault. */
static void try_other_links(struct replica *replica, const struct zab_peer_status *peers, size_t count)
{
    struct slow_parts *slow = &replica->ensemble.slow;
    bool has_slow_link = false;
    for (size_t i = 0; i < count; i++)
        has_slow_link |= is_known_slow(replica, &peers[i]);
    if (!has_slow_link || !replica_leads(replica) || replica->progress.ticks_ms < slow->ballast_ms)
        return;
    slow->ballast_ms = replica->progress.ticks_ms + BALLAST_MS;
    for (size_t i = 0; i < count; i++)
        if (peers[i].listed && peers[i].synchronised && !is_known_slow(replica, &peers[i]) &&
            mesh_queued_bytes(replica->ensemble.mesh, peers[i].id) < LIMIT_FRAME_BYTES)
            peers_send_ballast(replica, peers[i].id);
}

static void look_at_links(struct replica *replica)
{
    struct zab_peer_status peers[MEMBERS_MAX];
    const size_t count = zab_peers(replica->ensemble.zab, peers, MEMBERS_MAX);
    for (size_t i = 0; i < count; i++) {
        struct member *member = peers_find(replica, peers[i].id);
        if (member)
            look_at_link(replica, member, &peers[i]);
    }
    try_other_links(replica, peers, count);
}

static bool reaches_leader_slowly(struct replica *replica)
{
    const struct member *leader = peers_find(replica, zab_leader(replica->ensemble.zab));
    return leader && is_slow_link(leader) && mesh_load(replica->ensemble.mesh, leader->id).delay_ms >= LIMIT_SLOW_MS;
}

/* A mount moves without harm, but a ZooKeeper client that is disconnected may give up its locks. So the latter is sent
 * away only when it would read old data. */
void slow_parts_look(struct replica *replica)
{
    struct slow_parts *slow = &replica->ensemble.slow;
    const struct replica_progress *progress = &replica->progress;
    const bool had_trouble = progress_trouble(progress) != NULL;
    look_at_disk(replica);
    if (replica->ensemble.mesh)
        look_at_links(replica);
    progress_tick(replica, reaches_leader_slowly(replica));
    if (progress_trouble(progress) && !had_trouble)
        report(REPORT_WARN, "the replica is not ready: %s", progress_trouble(progress));
    if (progress->state != PROGRESS_STALE)
        return;
    zk_refuse_newcomers(replica);
    if (progress->ticks_ms >= slow->stay_ms) {
        slow->stay_ms = progress->ticks_ms + STAY_MS;
        zk_send_away(replica);
    }
}
