#include "replica/zab/invariants.h"

#include <assert.h>

#include "replica/zab/internal.h"

struct zab_before zab_before_step(const struct zab *zab)
{
    return (struct zab_before){.epochs = zab->epochs,
                               .phase = zab->phase,
                               .last = history_last(&zab->history),
                               .durable = zab->durable,
                               .committed = zab->committed,
                               .now_zxid = zab->now_zxid,
                               .now_ms = zab->now_ms,
                               .run_ms = zab->run_ms};
}

/* Checks the table of states, and invariant 8. */
static void check_role(const struct zab *zab)
{
    assert((zab->role == ZAB_LOOKING) == (zab->phase == ZAB_ELECTION));
    assert((zab->role == ZAB_LOOKING) == (zab->leader == 0));
    assert((zab->role == ZAB_LEADING) == (zab->leader == zab->id));
    assert(zab->role == ZAB_LEADING || (zab->barrier_count == 0 && zab->early == 0 && !zab->synced));
}

/* Checks invariants 1, 2, 6 and 9. A leader appends between the steps. */
static void check_zxids(const struct zab *zab, const struct zab_before *before, enum zab_event_kind event)
{
    const uint64_t last = history_last(&zab->history);
    assert(zab->committed <= last && zab->durable <= last);
    assert(zab->committed <= zab->durable || zab->committed <= before->committed || zab->own.tolerates_stall);
    assert(zab->committed >= before->committed || (event == ZAB_WITHDRAWN && zab->committed >= before->durable));
    assert(last <= before->last || event == ZAB_SNAPSHOT_DONE || (zab->role == ZAB_FOLLOWING && zab->in_step));
    assert(zab->next_zxid == 0 || zab->next_zxid > zab->committed);
}

/* Checks invariants 3, 4 and 7. history_append asserts that the zxids have no gap. */
static void check_epochs(const struct zab *zab, const struct zab_before *before)
{
    const bool has_history = zab->role == ZAB_FOLLOWING ? zab->acknowledged : zab->synced;
    assert(zab->epochs.current <= zab->epochs.accepted);
    assert(zab->epochs.accepted >= before->epochs.accepted && zab->epochs.current >= before->epochs.current);
    assert(zab->term == 0 ? zab->phase <= ZAB_DISCOVERY : zab->term == zab->epochs.accepted);
    if (!has_history) {
        assert(zab->phase != ZAB_BROADCAST);
        assert(zab->epochs.current == before->epochs.current || zab->role == ZAB_LOOKING);
        return;
    }
    assert(zab->epochs.current == zab->term);
    if (zab->role == ZAB_FOLLOWING)
        assert(zab->in_step && zab->durable >= zab->target);
    else
        assert(zab->phase == ZAB_BROADCAST || zab->durable == history_last(&zab->history));
}

/* Checks invariants 5 and 8. */
static void check_peers(const struct zab *zab, const struct zab_before *before)
{
    FOR_CONST_PEERS (zab, peer) {
        assert(!peer->welcomed || (peer->stage == SYNCED && zab->phase == ZAB_BROADCAST));
        assert(zab->role == ZAB_LEADING || (peer->stage <= ASKING && !peer->fed && !peer->promised));
        assert(peer->linked || peer->id != zab->leader);
    }
    const bool has_same_quorums = before->phase == ZAB_BROADCAST && before->now_zxid == zab->now_zxid;
    if (zab->role == ZAB_LEADING && has_same_quorums && zab->committed > before->committed)
        assert(zab->committed <= quorum_durable(zab));
}

void zab_check_step(const struct zab *zab, const struct zab_before *before, enum zab_event_kind event)
{
    check_role(zab);
    check_zxids(zab, before, event);
    check_epochs(zab, before);
    assert(zab->run_ms - before->run_ms <= zab->now_ms - before->now_ms); /* This is invariant 10. */
    if (!PACT_CHECKS)
        return;
    check_peers(zab, before);
    assert(zab->durable < zab->history.floor || history_has(&zab->history, zab->durable));
}
