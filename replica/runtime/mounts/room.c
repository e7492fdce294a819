#include "replica/runtime/mounts/room.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/hash_table.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/descriptors.h"
#include "replica/state/access/access.h"
#include "replica/state/access/share.h"
#include "replica/state/principal.h"

enum { LINKS_LEAST = 1024 }; /* Full access allows so many links, however few descriptors there are. */

struct principal_links {
    uint64_t principal;
    uint64_t count; /* never 0 */
    UT_hash_handle hh;
};

static struct principal_links *links_of(const struct replica *replica, uint64_t principal)
{
    struct principal_links *links;
    HASH_FIND(hh, replica->mounts.links, &principal, sizeof principal, links);
    return links;
}

void room_count_link(struct replica *replica, uint64_t principal, bool up)
{
    struct principal_links *links = links_of(replica, principal);
    if (!links) {
        assert(up);
        links = mem_new(sizeof *links);
        links->principal = principal;
        HASH_ADD(hh, replica->mounts.links, principal, sizeof principal, links);
    }
    links->count = up ? links->count + 1 : links->count - 1;
    replica->mounts.link_count = up ? replica->mounts.link_count + 1 : replica->mounts.link_count - 1;
    if (links->count > 0)
        return;
    HASH_DEL(replica->mounts.links, links);
    free(links);
}

/* All principals together may have a third more than this. They must leave descriptors to handshakes, and those without
 * full access also to administrators. */
static uint64_t limit_for(enum share_rank rank)
{
    const uint64_t descriptors = descriptors_for_mounts();
    if (rank == SHARE_LIMITED)
        return number_min(LIMIT_LINKS, descriptors * 3 / 4 * 3 / 4);
    return number_min(LIMIT_LINKS, number_max(LINKS_LEAST, descriptors * 2 / 3));
}

bool room_for_link(struct replica *replica, uint64_t key)
{
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
    uint64_t principal = key == KEY_OF_REPLICA ? PRINCIPAL_REPLICA : PRINCIPAL_MOUNT;
    struct principal_info info;
    if (key != KEY_OF_MOUNT && key != KEY_OF_REPLICA &&
        !state_principal_key(replica->state, key, &principal, public_key))
        principal = PRINCIPAL_NONE; /* The key was revoked, or the replica has no keys. */
    const struct principal_links *links = links_of(replica, principal);
    const uint64_t own = links ? links->count : 0, all = replica->mounts.link_count;
    const enum share_rank rank = share_rank_of(replica->state, principal);
    if (share_allows(rank, own, all, limit_for(rank)))
        return true;
    if (clock_ms() < replica->mounts.turned_away_ms + TURNED_AWAY_MS)
        return false;
    replica->mounts.turned_away_ms = clock_ms();
    report(REPORT_ERROR,
           "a client was turned away: %" PRIu64 " are connected, and no more can be for %s, which has %" PRIu64
           " of them",
           all, state_principal(replica->state, principal, &info) ? info.name : "an unknown key", own);
    return false;
}
