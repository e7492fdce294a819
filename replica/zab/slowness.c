/* slowness.c - keeps a replica with a slow disk or slow links from leading a quorum that would do better without it.
 *
 * The disks can be compared, because each replica reports the time of its syncs. The links between the followers carry
 * nothing, so they cannot be compared. A leader with slow links therefore resigns on trial, and stands back for a
 * while. If all links are slow, soon too few candidates are left, and the leader of that moment stays.
 *
 * Safety never depends on this file. Times are one's own running time. */
#include "proto/base/number.h"
#include "replica/zab/internal.h"

enum {
    /* A replica answers nothing while it saves an epoch or purges its log. That takes at most so many syncs. */
    BLOCKING_SYNCS = 6,
    ABSTAIN_MS = 5000,       /* If the others elect nobody within this time, the slow replica is needed after all. */
    RELINK_MS = 3000,        /* A slow leader's links may be reset with its term, and are back within this time. */
    RESIGN_EVERY_MS = 60000, /* A slow leader that was needed tries again after this time. */
    STAND_BACK_MS = 300000,
};

/* --- disks --- */

void zab_set_disk(struct zab *zab, uint32_t sync_ms, bool is_slower)
{
    zab->sync_ms = sync_ms;
    zab->has_slower_disk = is_slower;
}

/* A follower does not hear from the other followers, so it takes the figure from its leader's pings. */
uint32_t zab_quorum_sync_ms(const struct zab *zab)
{
    if (zab->role == ZAB_FOLLOWING && zab->phase == ZAB_BROADCAST)
        return zab->told_sync_ms;
    struct tally tally = {.self = self_counts(zab) ? UINT64_MAX - zab->sync_ms : 0};
    FOR_CONST_PEERS (zab, peer)
        tally.peers[peer - zab->peers] = peer_counts(zab, peer) ? UINT64_MAX - peer->sync_ms : 0;
    const uint64_t reached = quorum_reached(zab, &tally);
    return reached != 0 ? (uint32_t)(UINT64_MAX - reached) : zab->sync_ms;
}

/* The others may have just met the same slow storage, and cannot say so before their sync has ended. */
uint64_t zab_disk_patience_ms(const struct zab *zab)
{
    const uint64_t sync_ms = number_max(zab->sync_ms, zab_quorum_sync_ms(zab));
    return ZAB_BUG(NO_TIME_FOR_DISKS) ? 0 : BLOCKING_SYNCS * number_min(sync_ms, LIMIT_SYNC_MS);
}

/* --- links --- */

void zab_set_slow_link(struct zab *zab, uint32_t id, bool is_slow)
{
    struct peer *peer = peer_of(zab, id);
    if (peer != NULL)
        peer->is_slow_to = is_slow;
}

static bool has_slow_links(const struct zab *zab)
{
    struct tally tally = {.self = 1};
    bool has_any = false;
    FOR_CONST_PEERS (zab, peer) {
        const bool is_slow = peer->is_slow_to || peer->is_slow_from;
        tally.peers[peer - zab->peers] = peer_counts(zab, peer) && !is_slow;
        has_any |= is_slow && peer->voter;
    }
    return has_any && quorum_reached(zab, &tally) == 0;
}

bool zab_had_slow_links(const struct zab *zab)
{
    return zab->run_ms < zab->stands_back_ms;
}

/* --- messages --- */

static bool stands_back(const struct zab *zab)
{
    return zab->has_slower_disk || zab_had_slow_links(zab);
}

void slowness_send(const struct zab *zab, const struct peer *peer, struct zab_message *message)
{
    if (message->kind == ZAB_PING)
        message->sync_ms = zab_quorum_sync_ms(zab);
    if (message->kind != ZAB_VOTE && message->kind != ZAB_PONG)
        return;
    message->sync_ms = zab->sync_ms;
    message->stands_back = stands_back(zab);
    message->slow_link = peer->is_slow_to;
}

void slowness_receive(struct zab *zab, struct peer *peer, const struct zab_message *message)
{
    if (message->kind == ZAB_PING && peer->id == zab->leader)
        zab->told_sync_ms = message->sync_ms;
    if (message->kind != ZAB_VOTE && message->kind != ZAB_PONG)
        return;
    peer->sync_ms = message->sync_ms;
    peer->stands_back = message->stands_back;
    peer->is_slow_from = message->slow_link;
}

/* --- decisions --- */

static bool others_suffice(const struct zab *zab)
{
    struct tally tally = {0};
    const bool relinks = zab->role == ZAB_LOOKING && zab->run_ms < zab->relinked_ms;
    FOR_CONST_PEERS (zab, peer) {
        const bool is_there =
            peer_counts(zab, peer) || (relinks && peer->voter && zab->run_ms - peer->heard_ms < ABSTAIN_MS);
        tally.peers[peer - zab->peers] = is_there && !peer->stands_back;
    }
    return quorum_reached(zab, &tally) > 0;
}

bool slowness_resigns(struct zab *zab)
{
    if (zab->run_ms < zab->may_resign_ms || ZAB_BUG(SLOW_LEADER_STAYS) ||
        (!zab->has_slower_disk && !has_slow_links(zab)) || !others_suffice(zab))
        return false;
    zab->may_resign_ms = zab->run_ms + RESIGN_EVERY_MS;
    zab->served_ms = zab->run_ms;
    return true;
}

/* The followers may have left before the leader could resign. */
void slowness_step_down(struct zab *zab)
{
    if (!has_slow_links(zab) && !zab->has_slower_disk)
        return;
    zab->relinked_ms = zab->run_ms + RELINK_MS;
    if (!zab->has_slower_disk)
        zab->stands_back_ms = zab->run_ms + STAND_BACK_MS;
}

bool slowness_abstains(const struct zab *zab)
{
    return stands_back(zab) && zab->run_ms - zab->served_ms < ABSTAIN_MS && others_suffice(zab);
}
