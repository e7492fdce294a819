/* Finds out whether this replica's disk or one of its links is slow, and whether the replica lags.
 *
 * The clock here counts ticks, so a pause of this process makes nothing seem slow. */
#include <inttypes.h>

#include "proto/base/number.h"
#include "replica/runtime/core/pipeline.h"
#include "replica/runtime/ensemble/ensemble.h"

enum {
    DISK_TICKS = 20,
    LINK_TICKS = 10,
    STUCK_TICKS = 5,
    QUEUE_MS = PACE_QUEUE_MS + 50, /* On a link that is fast enough, no ping waits so long. */
    STUCK_MS = 1500,     /* A follower whose pongs are acknowledged later could not hear its leader resign in time. */
    HELD_MS = 10000,     /* The links of a slow leader may show themselves one after the other. */
    SHOWN_MS = 60000,    /* A link is slow only while it carries something, but a monitor must get to see that. */
    STATUS_MS = 5000,    /* A link with a queue gets a status only this often. */
    BALLAST_MS = 300000, /* The links are tried at most this often. */
};

/* A condition begins to hold when it was true for `ticks` more ticks than it was false, and ends likewise. */
static bool trend_note(struct trend *trend, bool is_true, unsigned ticks)
{
    if (is_true ? trend->score < ticks : trend->score > 0)
        trend->score = is_true ? trend->score + 1 : trend->score - 1;
    if (trend->score == 0 || trend->score == ticks)
        trend->holds = trend->score == ticks;
    return trend->holds;
}

/* --- in each turn --- */

/* A large entry needs seconds on a thin link, and each of its pieces is progress. */
void slow_parts_hear_pieces(struct replica *replica)
{
    const bool leads = zab_role(replica->ensemble.zab) == ZAB_LEADING;
    for (size_t i = 0; i < replica->ensemble.member_count; i++) {
        struct member *member = replica->ensemble.members[i];
        const struct link_load load = mesh_load(replica->ensemble.mesh, member->id);
        const uint64_t bytes = load.received_bytes + (leads ? load.delivered_bytes : 0);
        if (member->greeted && bytes > member->link.bulk_bytes) {
            replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_HEARD, .peer = member->id});
            ensemble_run(replica);
        }
        member->link.bulk_bytes = bytes;
    }
}

/* --- at each tick --- */

static void look_at_disk(struct replica *replica)
{
    struct slow_parts *slow = &replica->ensemble.slow;
    const uint32_t sync_ms = log_sync_ms(&replica->log_sync);
    const bool was_slow = slow->disk.holds, is_slower = log_sync_is_slower(replica);
    trend_note(&slow->slower_disk, is_slower, DISK_TICKS);
    if (trend_note(&slow->disk, is_slower || sync_ms >= LIMIT_SLOW_MS, DISK_TICKS) != was_slow)
        report(was_slow ? REPORT_INFO : REPORT_WARN, "the disk is %s: a sync takes %" PRIu32 " ms",
               was_slow ? "no longer slow" : "slow", sync_ms);
}

static void show_slow_link(const struct replica *replica, struct member *member)
{
    if (member->link.shown_ms <= replica->ensemble.slow.now_ms)
        report(REPORT_WARN, "the link to member %u is slow", member->id);
    member->link.shown_ms = replica->ensemble.slow.now_ms + SHOWN_MS;
}

static void look_at_link(struct replica *replica, struct member *member, const struct zab_peer_status *peer)
{
    struct zab *zab = replica->ensemble.zab;
    struct member_link *link = &member->link;
    const uint64_t now_ms = replica->ensemble.slow.now_ms, patience_ms = zab_disk_patience_ms(zab);
    const struct link_load load = mesh_load(replica->ensemble.mesh, member->id);
    lag_note(&link->unsent, now_ms, peer->synchronised ? zab_last(zab) : 0, member->stream.position);
    const uint64_t queue_ms = load.carrier_ms - number_min(2 * load.empty_ms, load.carrier_ms);
    const bool is_late = queue_ms >= number_max(QUEUE_MS, replica->silence_ms) + patience_ms ||
                         load.delay_ms >= LIMIT_SLOW_MS + patience_ms ||
                         lag_ms(&link->unsent, now_ms) >= LIMIT_LAG_MS + patience_ms;
    if ((trend_note(&link->slow, is_late, LINK_TICKS) && is_late) || link->ballast == BALLAST_LOST)
        link->held_ms = now_ms + HELD_MS;
    if (link->ballast == BALLAST_LOST || now_ms + BALLAST_MS >= replica->ensemble.slow.ballast_ms + HELD_MS)
        link->ballast = BALLAST_NONE;
    zab_set_slow_link(zab, member->id, now_ms < link->held_ms);
    if (link->slow.holds && load.delay_ms >= LIMIT_SLOW_MS && replica->serving && member->id == zab_leader(zab))
        replica->ensemble.slow.lags = true;
    if (link->slow.holds || peer->slow_link)
        show_slow_link(replica, member);
    link->takes_status = load.delay_ms < THIN_QUEUE_MS || now_ms % STATUS_MS == 0;
    const bool is_stuck = load.carrier_ms >= number_max(STUCK_MS, replica->silence_ms) + patience_ms;
    if (trend_note(&link->stuck, is_stuck && member->id == zab_leader(zab), STUCK_TICKS) && is_stuck) {
        link->held_ms = now_ms + HELD_MS;
        ensemble_drop(replica, member, ERR_UNREACHABLE);
    }
}

static bool is_known_slow(struct replica *replica, const struct zab_peer_status *peer)
{
    const struct member *member = peers_find(replica, peer->id);
    return member && (peer->slow_link || replica->ensemble.slow.now_ms < member->link.held_ms);
}

/* An idle link does not show how thin it is. If one link of the leader is slow, the leader therefore loads the others,
 * and so learns which end is at fault. */
static void try_other_links(struct replica *replica, const struct zab_peer_status *peers, size_t count)
{
    struct slow_parts *slow = &replica->ensemble.slow;
    bool has_slow_link = false;
    for (size_t i = 0; i < count; i++)
        has_slow_link |= is_known_slow(replica, &peers[i]);
    if (!has_slow_link || !replica_leads(replica) || slow->now_ms < slow->ballast_ms)
        return;
    slow->ballast_ms = slow->now_ms + BALLAST_MS;
    for (size_t i = 0; i < count; i++) {
        struct member *member = peers_find(replica, peers[i].id);
        if (!member || !peers[i].listed || !peers[i].synchronised || is_known_slow(replica, &peers[i]) ||
            mesh_queued_bytes(replica->ensemble.mesh, member->id) >= LIMIT_FRAME_BYTES)
            continue;
        member->link.ballast = BALLAST_SENT;
        peers_send_ballast(replica, member->id);
    }
}

static void look_at_lag(struct replica *replica)
{
    struct slow_parts *slow = &replica->ensemble.slow;
    const struct zab *zab = replica->ensemble.zab;
    const bool follows = replica->serving && !replica_leads(replica);
    lag_note(&slow->unapplied, slow->now_ms, follows ? zab_shown(zab) : 0, pipeline_applied(replica));
    if (!zab_had_slow_links(zab))
        slow->sound_ms = slow->now_ms;
    const bool has_just_resigned = zab_had_slow_links(zab) && slow->now_ms < slow->sound_ms + HELD_MS;
    slow->lags = follows && (slow->slower_disk.holds || has_just_resigned ||
                             lag_ms(&slow->unapplied, slow->now_ms) >= LIMIT_LAG_MS + zab_disk_patience_ms(zab));
}

void slow_parts_look(struct replica *replica)
{
    struct ensemble_part *ensemble = &replica->ensemble;
    struct zab_peer_status peers[MEMBERS_MAX];
    ensemble->slow.now_ms += TICK_MS;
    look_at_disk(replica);
    look_at_lag(replica);
    if (!ensemble->mesh)
        return;
    mesh_set_patience(ensemble->mesh, zab_disk_patience_ms(ensemble->zab));
    const size_t count = zab_peers(ensemble->zab, peers, MEMBERS_MAX);
    for (size_t i = 0; i < count; i++) {
        struct member *member = peers_find(replica, peers[i].id);
        if (member)
            look_at_link(replica, member, &peers[i]);
    }
    try_other_links(replica, peers, count);
}
