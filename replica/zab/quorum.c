/* quorum.c - who counts, and what enough of them have. Every quorum of the protocol is formed here.
 *
 * A replica counts only while it says that it may vote: one that lost its disk has lost its promises with it. To found
 * an ensemble all members are needed, and all of them count: none has promised anything yet.
 *
 * While an entry that changes the list of voters is in this history and not known to be committed, a quorum is one of
 * the old list and one of the new. So whoever does not have the entry yet, and goes by the old list, shares a member
 * with every quorum formed here; and once the entry is committed nobody without it can be elected. */
#include <string.h>

#include "proto/base/number.h"
#include "replica/zab/internal.h"

struct peer *peer_of(struct zab *zab, uint32_t id)
{
    FOR_PEERS (zab, peer)
        if (peer->id == id)
            return peer;
    return NULL;
}

static bool votes_in(const struct zab_list *list, uint32_t id, uint64_t tag)
{
    for (size_t i = 0; i < list->count; i++)
        if (list->voters[i].id == id)
            return list->voters[i].tag == 0 || list->voters[i].tag == tag;
    return false;
}

bool is_listed(const struct zab *zab, uint32_t id, uint64_t tag)
{
    return votes_in(&zab->now, id, tag) || (zab->next_zxid != 0 && votes_in(&zab->next, id, tag));
}

static size_t majority_of(const struct zab *zab, const struct zab_list *list)
{
    if (zab->bootstrap)
        return list->count;
    return list->count / 2 + (ZAB_BUG(MINORITY) ? 0 : 1);
}

bool peer_counts(const struct zab *zab, const struct peer *peer)
{
    return peer->linked && (peer->voter || zab->bootstrap || ZAB_BUG(NON_VOTER)) && is_listed(zab, peer->id, peer->tag);
}

bool self_counts(const struct zab *zab)
{
    return (zab->epochs.voter || zab->bootstrap) && is_listed(zab, zab->id, zab->tag);
}

/* The largest value that a quorum of this list has reached. 0: they are too few. */
static uint64_t reached_in(const struct zab *zab, const struct zab_list *list, const struct tally *tally)
{
    uint64_t values[LIMIT_REPLICAS + 1];
    size_t count = 0, quorum = majority_of(zab, list);
    if (votes_in(list, zab->id, zab->tag))
        values[count++] = tally->self;
    FOR_CONST_PEERS (zab, peer)
        if (votes_in(list, peer->id, peer->tag))
            values[count++] = tally->peers[peer - zab->peers];
    for (size_t i = 1; i < count; i++) /* descending */
        for (size_t j = i; j > 0 && values[j] > values[j - 1]; j--) {
            uint64_t swap = values[j];
            values[j] = values[j - 1];
            values[j - 1] = swap;
        }
    return quorum > 0 && count >= quorum ? values[quorum - 1] : 0;
}

uint64_t quorum_in_force(const struct zab *zab, const struct tally *tally)
{
    return reached_in(zab, &zab->now, tally);
}

uint64_t quorum_reached(const struct zab *zab, const struct tally *tally)
{
    uint64_t now = quorum_in_force(zab, tally);
    if (zab->next_zxid == 0)
        return now;
    uint64_t next = reached_in(zab, &zab->next, tally);
    return next < now || ZAB_BUG(NEW_LIST_ALONE) ? next : now;
}

bool quorum_linked(const struct zab *zab)
{
    struct tally tally = {.self = 1};
    FOR_CONST_PEERS (zab, peer)
        tally.peers[peer - zab->peers] = peer->linked;
    return quorum_reached(zab, &tally) > 0;
}

bool quorum_at(const struct zab *zab, enum stage stage)
{
    struct tally tally = {.self = self_counts(zab)};
    FOR_CONST_PEERS (zab, peer)
        tally.peers[peer - zab->peers] = peer_counts(zab, peer) && peer->stage >= stage;
    return quorum_reached(zab, &tally) > 0;
}

bool quorum_promised(const struct zab *zab)
{
    struct tally tally = {.self = self_counts(zab)};
    FOR_CONST_PEERS (zab, peer)
        tally.peers[peer - zab->peers] = peer_counts(zab, peer) && peer->stage >= ACCEPTED && peer->promised;
    return quorum_reached(zab, &tally) > 0;
}

bool quorum_responds(const struct zab *zab)
{
    struct tally tally = {.self = self_counts(zab)};
    FOR_CONST_PEERS (zab, peer)
        tally.peers[peer - zab->peers] =
            peer_counts(zab, peer) && peer->stage >= INVITED && !patience_is_silent(zab, peer);
    return quorum_reached(zab, &tally) > 0;
}

uint64_t quorum_pong(const struct zab *zab)
{
    struct tally tally = {.self = self_counts(zab) ? zab->ping : 0};
    FOR_CONST_PEERS (zab, peer)
        if (peer_counts(zab, peer) && peer->stage >= ACCEPTED)
            tally.peers[peer - zab->peers] = peer->pong;
    return quorum_reached(zab, &tally);
}

/* "If the leader receives acknowledgements of a proposal from a quorum, it commits it." (Phase 3.) An acknowledgement
 * before that of NEWLEADER is none: the follower could still be elected out of by its older epoch. */
uint64_t quorum_durable(const struct zab *zab)
{
    struct tally tally = {.self = self_counts(zab) && zab->synced ? zab->durable : 0};
    FOR_CONST_PEERS (zab, peer)
        if (peer_counts(zab, peer) && peer->stage >= SYNCED)
            tally.peers[peer - zab->peers] = peer->durable;
    /* An early COMMIT precedes any change of the list that is under way, so the new list has no say in it. */
    return number_max(quorum_reached(zab, &tally), number_min(quorum_in_force(zab, &tally), zab->early));
}
