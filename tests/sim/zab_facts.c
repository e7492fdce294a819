#include "tests/sim/zab_facts.h"

#include "replica/zab/internal.h"

struct zab_facts zab_facts(const struct zab *zab)
{
    return (struct zab_facts){.tag = zab->tag,
                              .epochs = zab->epochs,
                              .history = &zab->history,
                              .now = &zab->now,
                              .next = &zab->next,
                              .now_zxid = zab->now_zxid,
                              .next_zxid = zab->next_zxid,
                              .commit = zab->commit,
                              .early = zab->early,
                              .snapshot = zab->snapshot,
                              .ping = zab->ping,
                              .joins = zab->joins,
                              .full = zab->full};
}

struct zab_peer_facts zab_peer_facts(const struct zab *zab, uint32_t id)
{
    FOR_CONST_PEERS (zab, peer)
        if (peer->id == id)
            return (struct zab_peer_facts){peer->tag, peer->linked, peer->voter, peer->fed};
    return (struct zab_peer_facts){0};
}
