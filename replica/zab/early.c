/* early.c - the early commit: a follower applies an entry without waiting for the leader to count its ACK.
 *
 * A follower applies what a COMMIT names only when that is durable on its own disk. If the leader and one follower are
 * a quorum, the leader can therefore send that follower a COMMIT as soon as the entry is durable at the leader. When
 * the follower's own sync ends, the entry is durable on a quorum. A write through that follower then takes one
 * round trip instead of two.
 *
 * Why nothing that a follower applies is ever lost:
 *  1. The leader had the entry durable while it led this term. The follower had it durable while it followed this
 *     term, after ACK_NEW_LEADER. It forgets the commit point when it leaves the term (election_start).
 *  2. So both had the entry, under this epoch, before they promised anything to a later leader. An ACK proves no more
 *     than that. Whether the ACK ever arrives makes no difference to the next election.
 *  3. The two are a majority of the one list of voters that counts. No early COMMIT is sent while the list changes, and
 *     a later change is behind the entry in the history.
 *
 * What follows for the leader:
 *  4. A follower may have shown entries that the leader does not know to be committed. Barriers therefore name
 *     zab_shown, and not the commit point.
 *  5. The follower's ACK precedes all that it sends after applying the entry. That ACK commits the entry at the leader,
 *     even if a change of the list has begun since (quorum_durable). So no request names a session that the leader has
 *     not committed. */
#include "replica/zab/internal.h"

bool early_may_commit(const struct zab *zab, const struct peer *peer)
{
    struct tally tally = {.self = self_counts(zab)};
    if (!peer->welcomed || (zab->next_zxid != 0 && !ZAB_BUG(EARLY_IN_CHANGE)))
        return false;
    if (!peer_counts(zab, peer))
        return ZAB_BUG(EARLY_WITHOUT_VOTE);
    tally.peers[peer - zab->peers] = 1;
    return quorum_in_force(zab, &tally) > 0 || ZAB_BUG(EARLY_IN_MINORITY);
}

/* A later leader needs the promise of one of the two. The follower had given none when it asked, and this replica has
 * given none until now. So nothing had been committed elsewhere when the follower asked. */
bool zab_is_quorum_with(struct zab *zab, uint32_t follower)
{
    const struct peer *peer = peer_of(zab, follower);
    return zab->role == ZAB_LEADING && zab->phase == ZAB_BROADCAST && peer != NULL &&
           (early_may_commit(zab, peer) || ZAB_BUG(ASKER_IN_MINORITY));
}
