#include "replica/runtime/mounts/room.h"

#include <inttypes.h>
#include <utlist.h>

#include "proto/base/number.h"
#include "replica/os/descriptors.h"
#include "replica/state/access/share.h"
#include "replica/state/principal.h"

struct link_count {
    uint64_t own, all;
};

static void count_links(const struct attachment *list, uint64_t principal, struct link_count *count)
{
    const struct attachment *attachment;
    DL_FOREACH(list, attachment)
    {
        count->all += attachment->peer != NULL;
        count->own += attachment->peer != NULL && attachment->principal == principal;
    }
}

/* With few descriptors, principals without full access leave a quarter of them to handshakes and administrators. */
static uint64_t limit_for(enum share_rank rank)
{
    if (rank != SHARE_LIMITED)
        return LIMIT_LINKS;
    const uint64_t together = descriptors_for_mounts() * 3 / 4;
    return number_min(LIMIT_LINKS, together * 3 / 4);
}

bool room_for_link(struct replica *replica, uint64_t key)
{
    uint8_t public_key[PRINCIPAL_KEY_BYTES];
    uint64_t principal = key == KEY_OF_REPLICA ? PRINCIPAL_REPLICA : PRINCIPAL_MOUNT;
    struct link_count count = {0};
    struct principal_info info;
    if (key != KEY_OF_MOUNT && key != KEY_OF_REPLICA &&
        !state_principal_key(replica->state, key, &principal, public_key))
        principal = PRINCIPAL_NONE; /* The key was revoked, or the replica has no keys. */
    count_links(replica->mounts.attachments, principal, &count);
    count_links(replica->mounts.idle, principal, &count);
    const enum share_rank rank = share_rank_of(replica->state, principal);
    if (share_allows(rank, count.own, count.all, limit_for(rank)))
        return true;
    if (clock_ms() < replica->mounts.turned_away_ms + TURNED_AWAY_MS)
        return false;
    replica->mounts.turned_away_ms = clock_ms();
    report(REPORT_ERROR,
           "a client was turned away: %" PRIu64 " are connected, and no more can be for %s, which has %" PRIu64
           " of them",
           count.all, state_principal(replica->state, principal, &info) ? info.name : "an unknown key", count.own);
    return false;
}
