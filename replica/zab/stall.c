/* stall.c - lets a replica go on while its own disk stalls.
 *
 * Usually a replica applies only what is durable on its own disk. In a stall, the replica also applies what is durable
 * on a quorum of the others. Its clients then notice nothing, and a leader need not resign.
 *
 * Why that is safe:
 *  1. A leader counts only acknowledgements. A follower takes the commit point only from a PING, because a COMMIT may
 * be early and count on the follower's own disk (early.c).
 *  2. The replica still acknowledges nothing before its sync. After a crash, the replica is only behind.
 *  3. The replica has its vote, and its list of voters is durable and settled. So the replica saves nothing that rests
 * on an entry which a crash could take from it.
 *  4. If a full disk withdraws applied entries, the caller loads the state again, as after a crash. */
#include "replica/zab/internal.h"

bool stall_is_tolerated(const struct zab *zab)
{
    return zab->own.tolerates_stall && zab->phase == ZAB_BROADCAST && zab->epochs.voter && zab->next_zxid == 0 &&
           zab->now_zxid <= zab->durable && !ZAB_BUG(WAITS_FOR_OWN_DISK);
}

bool stall_skips_own_disk(const struct zab *zab)
{
    return zab->own.syncing_ms > 0 && zab->own.sync_ms >= SLOWER_MS && stall_is_tolerated(zab);
}
