/* Checks who votes: Voters, Change and Named of contract.h. The lists are read from the log, and not by the runtime. */
#include <assert.h>
#include <inttypes.h>
#include <string.h>

#include "proto/base/number.h"
#include "replica/runtime/ensemble/roster.h"
#include "replica/state/apply/apply.h"
#include "tests/sim/server_internal.h"
#include "tests/sim/zab_facts.h"

/* --- lists --- */

/* Returns the log's last list of members below the zxid, or NULL. A snapshot's list may come from --recover, so the
 * entries that a snapshot has replaced do not count. */
static const struct item *find_list(const struct server *server, uint64_t below)
{
    const struct items *log = &server->log;
    const uint64_t replaced = store_snapshot_zxid(server->replica->store);
    for (size_t i = items_after(log, below - 1); i > 0 && log->list[i - 1]->zxid > replaced; i--)
        if (log->list[i - 1]->sets_members)
            return log->list[i - 1];
    return NULL;
}

static struct bytes text_of(struct cluster *cluster, const struct item *item)
{
    struct entry entry;
    item_decode(cluster, item, &entry);
    return entry.request.set_members.list;
}

/* Finds the list that was in force before this entry. Its text is empty if the founders voted. Returns false if only a
 * snapshot has that list. */
static bool find_former(const struct server *server, uint64_t zxid, struct bytes *text)
{
    struct cluster *cluster = server->cluster;
    const struct item *former = find_list(server, zxid), *item;
    uint64_t logged_zxid;
    *text = state_membership(server->replica->state, &logged_zxid);
    if (!former && logged_zxid < zxid)
        return true;
    if (!former && cluster->may_fork && store_snapshot_zxid(server->replica->store) != 0)
        return false;
    for (size_t i = 0; !find_list(server, zxid) && (item = check_entry(cluster, i)) && item->zxid < zxid; i++)
        former = item->sets_members ? item : former;
    *text = former ? text_of(cluster, former) : (struct bytes){0};
    return true;
}

static void read_members(struct bytes text, struct membership *members)
{
    const int code = membership_read(text, members);
    assert(code == ERR_OK);
}

/* Returns whether Zab's list has exactly the voters of this text, or else the founders. */
static bool has_voters(const struct server *server, const struct zab_list *list, struct bytes text)
{
    const struct member_ids founders = store_member_ids(server->replica->store);
    struct membership members = {0};
    size_t count = 0;
    if (text.len > 0)
        read_members(text, &members);
    else if (founders.id == 0)
        return true; /* The replica has yet to find its ensemble. */
    for (size_t i = 0; text.len == 0 && i < LIMIT_REPLICAS && founders.members[i] != 0; i++)
        membership_put(&members, &(struct listed){.id = founders.members[i], .vote = MEMBER_VOTES, .any = true});
    for (const struct listed *listed = members.list; listed < members.list + members.count; listed++) {
        if (listed->vote != MEMBER_VOTES)
            continue;
        const uint64_t tag = listed->none ? ZAB_NOBODY : listed->any ? 0 : tag_of(listed->incarnation);
        if (count == list->count || list->voters[count].id != listed->id || list->voters[count].tag != tag)
            return false;
        count++;
    }
    return count == list->count;
}

/* --- Voters --- */

/* A leader logs a list only when the one before is committed. */
void voters_note_list(struct server *server, const struct item *list)
{
    const struct item *former = find_list(server, list->zxid);
    server->contract.settled_zxid = number_max(server->contract.settled_zxid, former ? former->zxid : 0);
}

static bool is_proven(const struct server *server, uint64_t zxid)
{
    return zxid <= number_max(server->contract.settled_zxid, zab_committed(server->replica->ensemble.zab));
}

/* Reading the lists at each step would double the time of a run. */
static bool has_news(struct server *server, const struct zab *zab)
{
    const struct zab_facts facts = zab_facts(zab);
    const uint64_t figures[] = {facts.now_zxid, facts.next_zxid, facts.now->count, zab_last(zab), (uintptr_t)zab};
    const uint64_t before = server->contract.voters_hash;
    server->contract.voters_hash = fingerprint(figures, sizeof figures, 0);
    return server->contract.voters_hash != before;
}

void voters_check(struct server *server)
{
    const struct zab *zab = server->replica->ensemble.zab;
    const struct zab_facts facts = zab_facts(zab);
    if (!has_news(server, zab) || members_overridden(server->replica))
        return;
    log_follow(server);
    const struct item *newest = find_list(server, UINT64_MAX);
    uint64_t zxid = newest ? newest->zxid : 0;
    struct bytes text = newest ? text_of(server->cluster, newest) : state_membership(server->replica->state, &zxid);
    if (newest)
        voters_note_list(server, newest);
    /* A full disk can withdraw a list that Zab knows to be committed. Each majority of that list has a longer log. */
    if (facts.now_zxid > zxid && facts.now_zxid <= server->contract.settled_zxid)
        return;
    require(server, has_voters(server, facts.next_zxid != 0 ? facts.next : facts.now, text), "Voters",
            "does not count by its newest list, that of %" PRIx64, zxid);
    require(server, facts.next_zxid == 0 || facts.next_zxid == zxid, "Voters",
            "takes %" PRIx64 " for the change under way, but its newest list is %" PRIx64, facts.next_zxid, zxid);
    require(server, facts.now_zxid <= zxid && (facts.next_zxid == 0 || facts.now_zxid < zxid), "Voters",
            "tells its peers that the list of %" PRIx64 " is committed", facts.now_zxid);
    if (!newest || is_proven(server, zxid) || !find_former(server, zxid, &text))
        return;
    require(server, has_voters(server, facts.now, text) && facts.now_zxid < zxid, "Voters",
            "has no proof that the list of %" PRIx64 " is committed, and does not count by the former one", zxid);
}

/* --- Named --- */

void voters_note_name(struct server *server)
{
    const struct replica *replica = server->replica;
    struct membership members;
    uint8_t named[INCARNATION_BYTES];
    uint64_t zxid;
    const struct bytes text = state_membership(replica->state, &zxid);
    if (text.len > 0) {
        read_members(text, &members);
        const struct listed *self = membership_find(&members, replica->id);
        if (!self || self->any || self->none)
            return;
        memcpy(named, self->incarnation, sizeof named);
    } else if (!state_member(replica->state, replica->id, named)) {
        return;
    }
    server->contract.is_named |= memcmp(named, store_identity(replica->store), sizeof named) == 0;
}

void voters_note_event(struct server *server, const struct zab_event *event)
{
    const struct replica *replica = server->replica;
    struct contract *contract = &server->contract;
    const struct zab_message *message = event->message;
    if (event->kind == ZAB_NAMED) {
        if (state_zxid(replica->state) <= zab_committed(replica->ensemble.zab))
            voters_note_name(server);
        require(server, contract->is_named, "Named", "takes its vote, but no committed entry names its data directory");
    }
    if (event->kind != ZAB_RECEIVE)
        return;
    if (message->kind != ZAB_ENTRIES && message->last == zab_facts(replica->ensemble.zab).next_zxid)
        contract->settled_zxid = number_max(contract->settled_zxid, message->last);
    if (message->kind == ZAB_ACK_NEW_LEADER)
        contract->heard[event->peer].synchronised_epoch = message->epoch;
}

/* --- Change --- */

static bool is_same(struct bytes text, struct bytes other)
{
    return text.len == other.len && memcmp(text.at, other.at, text.len) == 0;
}

static void check_naming(const struct server *server, uint32_t id, const uint8_t *incarnation)
{
    const struct heard *heard = &server->contract.heard[id];
    require(server,
            heard->tag == tag_of(incarnation) && heard->synchronised_epoch == zab_epoch(server->replica->ensemble.zab),
            "Change", "names a data directory of %u that is not synchronised", id);
}

/* The first list names the founders as they are. */
static void check_namings(const struct server *server, const struct membership *members, struct bytes former_text)
{
    struct membership former;
    read_members(former_text, &former);
    for (const struct listed *listed = members->list; listed < members->list + members->count; listed++) {
        const struct listed *was = membership_find(&former, listed->id);
        const bool was_named = was && !was->any && !was->none;
        if (listed->vote == MEMBER_VOTES && !(was && was->vote == MEMBER_VOTES))
            require(server, was_named, "Change", "gives %u a vote before its data directory is named", listed->id);
        if (listed->any || listed->none || (was && was->any))
            continue;
        if (!was_named || memcmp(was->incarnation, listed->incarnation, sizeof was->incarnation) != 0)
            check_naming(server, listed->id, listed->incarnation);
    }
}

void voters_check_proposal(struct server *server, const struct item *item)
{
    const struct replica *replica = server->replica;
    struct entry entry;
    struct membership members;
    uint64_t zxid;
    item_decode(server->cluster, item, &entry);
    if (entry.request.kind == OP_SET_MEMBER)
        check_naming(server, entry.request.set_member.id, entry.request.set_member.incarnation);
    if (!item->sets_members)
        return;
    read_members(entry.request.set_members.list, &members);
    const struct bytes former_text = state_membership(replica->state, &zxid);
    const struct item *former = find_list(server, item->zxid);
    require(server,
            zxid <= zab_committed(replica->ensemble.zab) &&
                (!former || is_same(text_of(server->cluster, former), former_text)),
            "Change", "logs a list at %" PRIx64 " before it has applied the last change", item->zxid);
    if (former_text.len > 0 && !members_overridden(replica))
        check_namings(server, &members, former_text);
}
