#include "replica/state/access/share.h"

#include "replica/state/access/access.h"
#include "replica/state/principal.h"

enum share_rank share_rank_of(const struct state *state, uint64_t principal)
{
    if (principal == PRINCIPAL_REPLICA)
        return SHARE_REPLICA_KEY;
    return principal_may_all(state, principal) ? SHARE_FULL_ACCESS : SHARE_LIMITED;
}

bool share_allows(enum share_rank rank, uint64_t own, uint64_t all, uint64_t limit)
{
    const uint64_t together = limit + limit / 3;
    if (own >= limit)
        return false;
    if (rank == SHARE_LIMITED)
        return all < together && own < 3 * (together - all);
    return all < (rank == SHARE_REPLICA_KEY ? SHARE_TOTAL(limit) : together + SHARE_RESERVE);
}
