/* Checks that Zab and the runtime tell each other the truth: Mirror, Backed and Survives of contract.h. */
#include <inttypes.h>

#include "proto/base/number.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/zab_facts.h"

/* --- the start --- */

/* Zab must know each entry above its floor, because it tells a follower where their logs part. */
static void check_history(const struct server *server, const struct history *history)
{
    const struct items *log = &server->log;
    const size_t first = items_after(log, history->floor);
    require(server,
            history->floor >= log->floor && history_after(history, history->floor) == (int64_t)(log->count - first),
            "Mirror", "starts Zab with another number of entries than its log has");
    for (size_t i = first; i < log->count; i++)
        require(server, history_has(history, log->list[i]->zxid), "Mirror", "starts Zab without the entry %" PRIx64,
                log->list[i]->zxid);
}

void disk_check_start(struct server *server)
{
    const struct store *store = server->replica->store;
    const struct zab *zab = server->replica->ensemble.zab;
    const struct promises *promises = &server->promises;
    const struct epochs epochs = store_epochs(store);
    check_history(server, zab_facts(zab).history);
    require(server, zab_committed(zab) <= store_snapshot_zxid(store), "Backed",
            "starts with %" PRIx64 " as committed, which is in no snapshot", zab_committed(zab));
    if (server->flipped)
        return;
    require(server, store_last_zxid(store) >= promises->durable, "Survives",
            "had %" PRIx64 " as durable, and starts with %" PRIx64, promises->durable, store_last_zxid(store));
    require(server, epochs.accepted >= promises->epochs.accepted && epochs.current >= promises->epochs.current,
            "Survives", "had the epochs %u and %u, and starts with %u and %u", promises->epochs.accepted,
            promises->epochs.current, epochs.accepted, epochs.current);
}

/* --- between two steps --- */

static bool is_due(const struct replica *replica, const struct zab_event *next, enum zab_event_kind kind)
{
    for (size_t i = 0; i < replica->ensemble.event_count; i++)
        if (replica->ensemble.events[i].kind == kind)
            return true;
    return next && next->kind == kind;
}

/* A replica that has always been alone votes before it has saved its vote. */
static void check_epochs(const struct server *server, const struct zab *zab)
{
    const struct zab_facts facts = zab_facts(zab);
    const struct epochs saved = store_epochs(server->replica->store);
    const bool is_unsaved_founder = facts.epochs.voter && !facts.joins && saved.current == 0;
    require(server, saved.accepted == facts.epochs.accepted && saved.current == facts.epochs.current, "Mirror",
            "has the epochs %u and %u in Zab, but %u and %u on its disk", facts.epochs.accepted, facts.epochs.current,
            saved.accepted, saved.current);
    require(server, saved.voter == facts.epochs.voter || is_unsaved_founder, "Mirror",
            "has its vote either in Zab or on its disk");
    require(server, facts.tag == tag_of(store_identity(server->replica->store)), "Mirror",
            "gives Zab the tag of another data directory");
}

static void check_links(const struct server *server, const struct zab *zab)
{
    for (uint32_t id = 1; id <= SERVERS_MAX; id++) {
        const struct zab_peer_facts peer = zab_peer_facts(zab, id);
        const struct member *member = peers_find(server->replica, id);
        require(server, peer.linked == (member && member->greeted), "Mirror",
                "and its Zab disagree about the link to %u", id);
        require(server, !peer.linked || peer.tag == server->contract.heard[id].tag, "Mirror",
                "gives Zab another data directory than %u has greeted with", id);
        require(server, !member || !member->stream.sink || peer.fed, "Mirror", "feeds %u without Zab's order", id);
    }
}

static void check_role(const struct server *server, const struct zab *zab)
{
    const struct replica *replica = server->replica;
    const struct install *install = &replica->ensemble.install;
    require(server, replica->serving == (zab_phase(zab) == ZAB_BROADCAST), "Mirror", "%s in Zab's phase %d",
            replica->serving ? "serves" : "does not serve", zab_phase(zab));
    require(server,
            install->peer == 0 || (install->peer == zab_leader(zab) && install->zxid == zab_facts(zab).snapshot),
            "Mirror", "takes a snapshot from %u that Zab does not expect", install->peer);
}

bool disk_check_mirror(struct server *server, const struct zab_event *event)
{
    const struct replica *replica = server->replica;
    const struct zab *zab = replica->ensemble.zab;
    const uint64_t last = store_last_zxid(replica->store), durable = store_durable_zxid(replica->store);
    check_epochs(server, zab);
    require(server, zab_durable(zab) <= durable, "Mirror",
            "has %" PRIx64 " as durable in Zab, but %" PRIx64 " on its disk", zab_durable(zab), durable);
    server->promises = (struct promises){zab_durable(zab), zab_facts(zab).epochs};
    if (is_due(replica, event, ZAB_WITHDRAWN) || is_due(replica, event, ZAB_SNAPSHOT_DONE))
        return false;
    require(server, zab_last(zab) == last, "Mirror",
            "has entries up to %" PRIx64 " in Zab, but up to %" PRIx64 " in its log", zab_last(zab), last);
    require(server, state_zxid(replica->state) <= last, "Mirror", "has applied %" PRIx64 ", which its log lacks",
            state_zxid(replica->state));
    require(server,
            pipeline_applied(replica) <= zab_committed(zab) &&
                (!replica_is_committed(replica) || state_zxid(replica->state) <= zab_committed(zab)),
            "Mirror", "takes more of its tree for committed than Zab does");
    require(server, !replica->full || zab_facts(zab).full, "Mirror", "has not told Zab of its full disk");
    check_role(server, zab);
    if (!is_due(replica, event, ZAB_LINK_UP) && !is_due(replica, event, ZAB_LINK_DOWN))
        check_links(server, zab);
    return true;
}

void disk_note_action(struct server *server, const struct zab_action *action)
{
    if (action->kind == ZAB_TRUNCATE)
        server->promises.durable = number_min(server->promises.durable, action->zxid);
}

/* --- claims --- */

void disk_check_event(struct server *server, const struct zab_event *event)
{
    const struct replica *replica = server->replica;
    if (event->kind == ZAB_DURABLE) {
        require(server,
                event->zxid <= store_durable_zxid(replica->store) || event->zxid > zab_last(replica->ensemble.zab),
                "Backed", "reports %" PRIx64 " as durable too early", event->zxid);
    } else if (event->kind == ZAB_SNAPSHOT_DONE) {
        require(server, store_snapshot_zxid(replica->store) == event->zxid && state_zxid(replica->state) == event->zxid,
                "Backed", "reports the snapshot of %" PRIx64 " before it is saved and loaded", event->zxid);
    }
}

static bool is_backed(const struct store *store, const struct zab_message *message)
{
    const struct epochs saved = store_epochs(store);
    switch (message->kind) {
    case ZAB_NEW_EPOCH:
        return message->epoch == saved.accepted;
    case ZAB_ACK_EPOCH:
        return message->epoch == saved.current && message->zxid == store_last_zxid(store);
    case ZAB_ACK_NEW_LEADER:
        return message->epoch == saved.current && message->zxid <= store_durable_zxid(store);
    case ZAB_ACK:
    case ZAB_PONG:
        return message->epoch == saved.accepted && message->zxid <= store_durable_zxid(store);
    default:
        return true;
    }
}

void disk_check_message(struct server *server, const struct zab_message *message)
{
    require(server, is_backed(server->replica->store, message), "Backed",
            "sends Zab's message %d with epoch %u and zxid %" PRIx64 ", which its disk does not hold", message->kind,
            message->epoch, message->zxid);
}

void disk_check_snapshots(struct server *server)
{
    const struct replica *replica = server->replica;
    const struct snapshot_cursor *cursor = replica->history.checkpoint.cursor;
    const uint64_t zxid = number_max(cursor ? snapshot_zxid(cursor) : 0, store_snapshot_zxid(replica->store));
    require(server, zxid <= zab_committed(replica->ensemble.zab) && zxid <= store_durable_zxid(replica->store),
            "Backed", "saves a snapshot of %" PRIx64 ", which is not both committed and durable", zxid);
}
