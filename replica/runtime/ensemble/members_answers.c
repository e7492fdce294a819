/* Collects what the peers answer. A greeting comes over a link. An introduction is the same message without a link
 * (proto/net/introduction.h), and may be an old one that was repeated. So an introduction can only cause a link,
 * get the present members logged, or hold a step back, and only a greeting can end this replica. */
#include <assert.h>
#include <string.h>

#include "proto/base/number.h"
#include "proto/net/introduction.h"
#include "replica/runtime/ensemble/ensemble.h"
#include "replica/runtime/ensemble/members_switch.h"
#include "replica/runtime/ensemble/roster_internal.h"
#include "replica/runtime/leader/members_internal.h"
#include "replica/state/apply/apply.h"
#include "replica/state/zk_origin.h"

enum {
    FORGET_TICKS = 3 * TURNED_AWAY_MS / TICK_MS,
    /* A peer renews a connection that gets no answer twice a second, so it is heard within this time. */
    ANSWER_MS = 1000,
    RECOVER_MS = 2000,
    RECOVER_SILENCES = 8, /* Members that answer get this many times --silence more to elect a leader. */
};

static bool is_named(const uint8_t *cluster)
{
    static const uint8_t none[CLUSTER_ID_BYTES];
    return memcmp(cluster, none, sizeof none) != 0;
}

static bool is_own(const struct replica *replica, const uint8_t *cluster)
{
    return is_named(cluster) && memcmp(cluster, state_cluster(replica->state), CLUSTER_ID_BYTES) == 0;
}

bool members_replace(const struct replica *replica, const uint8_t *cluster)
{
    return !cluster_is_named(replica->state) && is_named(cluster) &&
           memcmp(cluster, replica->ensemble.roster->replaced, CLUSTER_ID_BYTES) == 0;
}

static bool is_other(const struct replica *replica, const uint8_t *cluster, const struct peer_switch *switched)
{
    return switch_separates(replica, cluster, switched) || members_replace(replica, cluster) ||
           (is_named(cluster) && cluster_is_named(replica->state) && !is_own(replica, cluster));
}

/* --- hearing --- */

/* Returns the record of a caller. If there is no room, the one that was heard longest ago makes way. */
static struct caller *hear_caller(struct roster *roster, uint32_t id)
{
    struct caller *caller = &roster->callers[0];
    for (size_t i = 1; i < LIMIT_ENSEMBLE && caller->id != id; i++)
        if (roster->callers[i].id == id || roster->callers[i].ticks < caller->ticks)
            caller = &roster->callers[i];
    if (caller->id != id)
        *caller = (struct caller){.id = id};
    caller->ticks = FORGET_TICKS;
    return caller;
}

void members_knocked(struct replica *replica, uint32_t id)
{
    hear_caller(replica->ensemble.roster, id);
}

static void hear_list(struct replica *replica, const struct peer_hello *hello)
{
    struct roster *roster = replica->ensemble.roster;
    struct membership members;
    if (hello->leader != 0 && is_own(replica, hello->cluster))
        roster->leader_ticks = FORGET_TICKS;
    if (hello->list_zxid < roster->received_zxid || membership_read(hello->list, &members) != ERR_OK)
        return;
    roster->received = members;
    roster->received_zxid = hello->list_zxid;
    roster->received_ticks = FORGET_TICKS;
}

/* Finds where the peer's own command line says that it is. */
static bool find_claim(const struct peer_hello *hello, struct member_place *place)
{
    struct membership given;
    members_parse(hello->members, &given);
    const struct listed *listed = membership_find(&given, hello->id);
    *place = listed ? listed->place : (struct member_place){0};
    return place->peer_port != 0;
}

static void hear_move(struct replica *replica, const struct peer_hello *hello)
{
    const struct listed *given = membership_find(&replica->ensemble.roster->given, hello->id);
    struct member_place place;
    if (hello->adopts && given && is_own(replica, hello->cluster) && find_claim(hello, &place) &&
        !member_is_same_place(&place, &given->place))
        replica->ensemble.roster->mover_ticks = FORGET_TICKS;
}

/* Returns whether this replica was founded alone and never grew, although the peer's ensemble lists it as a member.
 * That means that its disk was lost, or an old copy was put back, while no member could reach it. */
static bool is_outgrown(const struct replica *replica, const struct peer_hello *hello)
{
    struct membership members;
    uint64_t zxid;
    if (hello->switched.origin_zxid < state_zk_origin(replica->state)->zxid)
        return false; /* The peer has a list from before the switch from ZooKeeper. */
    if (store_member_ids(replica->store).members[1] != 0 || !store_epochs(replica->store).voter ||
        state_membership(replica->state, &zxid).len > 0 || replica->leader.proposed_zxid != 0)
        return false;
    return (is_own(replica, hello->cluster) || hello->leader != 0) &&
           membership_read(hello->list, &members) == ERR_OK && membership_find(&members, replica->id);
}

/* Finds the entry that names this data directory in the newest list, which may be a peer's. Returns the zxid of that
 * list, or 0 if there is no such entry. */
static uint64_t find_listed(const struct replica *replica, uint32_t id, const uint8_t *identity, struct listed *found)
{
    const struct roster *roster = replica->ensemble.roster;
    struct membership members = roster->received;
    uint64_t zxid;
    members_logged(replica, &zxid);
    if (roster->received_zxid > zxid)
        zxid = roster->received_zxid;
    else if (!members_now(replica, &members, &zxid))
        return 0;
    const struct listed *listed = membership_find(&members, id);
    if (!listed || !members_names(listed, identity))
        return 0;
    *found = *listed;
    return zxid;
}

/* Returns whether the peer is a listed member with the listed data directory, wherever it is now. */
static bool is_listed(const struct replica *replica, const struct peer_hello *hello)
{
    struct listed listed;
    return find_listed(replica, hello->id, hello->identity, &listed) != 0;
}

/* Returns the peer's address in its own list of members, or zeros. */
static struct member_place find_recorded_place(const struct peer_hello *hello)
{
    struct membership members;
    if (membership_read(hello->list, &members) != ERR_OK)
        members_parse(hello->members, &members);
    const struct listed *listed = membership_find(&members, hello->id);
    return listed ? listed->place : (struct member_place){0};
}

/* A copy has the identity of its original, so Zab would count either as the member. The one that moves asks for the
 * move until its log has the new list. A log that has passed that list's entry without having the entry shows that the
 * entry was never committed. A member behind NAT, or one that has moved without --adopt, has the listed address in its
 * own list. */
bool members_is_left_behind(const struct replica *replica, const struct member *member, const uint8_t *identity)
{
    const struct member_said *said = &member->said;
    struct listed listed;
    if (said->adopts)
        return false;
    if (find_listed(replica, member->id, identity, &listed) <= number_max(said->last_zxid, said->list_zxid))
        return false;
    return !members_is_at(member, &listed.place) && !member_is_same_place(&said->recorded_place, &listed.place);
}

void members_introduced(void *arg, uint32_t id, const void *bytes, size_t len)
{
    struct replica *replica = arg;
    struct peer_message message;
    const struct peer_hello *hello = &message.hello;
    arena_reset(replica->arena);
    if (decode_peer_message((struct bytes){bytes, len}, replica->arena, &message) != ERR_OK ||
        message.kind != PEER_HELLO || hello->id != id)
        return;
    struct caller *caller = hear_caller(replica->ensemble.roster, id);
    const bool other = is_other(replica, hello->cluster, &hello->switched);
    caller->is_new = !is_named(hello->cluster) || members_replace(replica, hello->cluster);
    if (!other)
        hear_list(replica, hello);
    hear_move(replica, hello);
    /* Over a link, one of two ensembles learns that the other has taken its place. */
    const bool rivals = is_outgrown(replica, hello) || recover_descends(state_cluster(replica->state), hello->cluster);
    caller->wants_link = (rivals || (!other && is_listed(replica, hello))) && find_claim(hello, &caller->place);
}

/* Returns whether a member of this ensemble was recovered. A copy that was recovered at another address, as for a test,
 * has not taken the ensemble's place. */
static bool is_successor(const struct replica *replica, const struct member *member, const struct peer_hello *hello)
{
    struct membership members;
    uint64_t zxid;
    members_now(replica, &members, &zxid);
    const struct listed *listed = membership_find(&members, member->id);
    return listed && members_is_at(member, &listed->place) &&
           recover_descends(hello->cluster, state_cluster(replica->state));
}

bool members_greeted(struct replica *replica, struct member *member, const struct peer_hello *hello)
{
    if (is_successor(replica, member, hello) || is_outgrown(replica, hello)) {
        replica->ensemble.roster->successor = member->id;
        members_decide(replica);
        return false;
    }
    if (!is_other(replica, hello->cluster, &hello->switched))
        hear_list(replica, hello);
    hear_move(replica, hello);
    memcpy(member->said.cluster, hello->cluster, CLUSTER_ID_BYTES);
    member->said.list_zxid = hello->list_zxid;
    member->said.last_zxid = hello->last_zxid;
    member->said.recovers = hello->recovers;
    member->said.switched = hello->switched;
    member->said.recorded_place = find_recorded_place(hello);
    member->said.adopts = find_claim(hello, &member->said.place) && hello->adopts;
    return true;
}

/* --- saying --- */

void members_greeting(const struct replica *replica, struct peer_hello *hello)
{
    hello->list = members_logged(replica, &hello->list_zxid);
    hello->leader = replica->serving ? zab_leader(replica->ensemble.zab) : 0;
    hello->last_zxid = store_last_zxid(replica->store);
    hello->switched = switch_greeting(replica);
    hello->adopts = replica->ensemble.roster->adoption != ADOPTS_NOTHING;
    hello->recovers = (replica->ensemble.roster->options & ASKS_RECOVER) != 0;
}

static void introduce(struct replica *replica, const struct member *member)
{
    struct peer_message message;
    peers_hello(replica, &message);
    const int code = encode_peer_message(&message, &replica->encoded);
    assert(code == ERR_OK);
    introduction_send(replica->ensemble.mesh, member->id, replica->encoded.at, replica->encoded.len);
}

/* --- time --- */

/* A list that a peer has sent may never be committed. It counts while such a peer is there, and until this replica's
 * own history has passed its entry. */
static void age_received(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    for (size_t i = 0; i < replica->ensemble.member_count; i++)
        if (replica->ensemble.members[i]->greeted &&
            replica->ensemble.members[i]->said.list_zxid == roster->received_zxid)
            roster->received_ticks = FORGET_TICKS;
    const bool passed = replica->serving && state_zxid(replica->state) >= roster->received_zxid;
    if (passed || roster->received_ticks == 0 || --roster->received_ticks == 0)
        roster->received_zxid = 0;
}

uint32_t answers_caller(const struct replica *replica)
{
    for (size_t i = 0; i < LIMIT_ENSEMBLE; i++)
        if (replica->ensemble.roster->callers[i].id != 0 && !replica->ensemble.roster->callers[i].is_new)
            return replica->ensemble.roster->callers[i].id;
    return 0;
}

static bool meets_data(const struct replica *replica)
{
    for (size_t i = 0; i < replica->ensemble.member_count; i++)
        if (replica->ensemble.members[i]->greeted && is_named(replica->ensemble.members[i]->said.cluster))
            return true;
    return false;
}

static bool meets_ensemble(const struct replica *replica)
{
    return answers_caller(replica) != 0 || meets_data(replica);
}

void answers_tick(struct replica *replica)
{
    struct roster *roster = replica->ensemble.roster;
    for (size_t i = 0; i < LIMIT_ENSEMBLE; i++)
        if (roster->callers[i].ticks > 0 && --roster->callers[i].ticks == 0)
            roster->callers[i].id = 0;
    roster->leader_ticks -= roster->leader_ticks > 0;
    roster->mover_ticks -= roster->mover_ticks > 0;
    age_received(replica);
    if (zab_role(replica->ensemble.zab) != ZAB_LOOKING ||
        (!cluster_is_named(replica->state) && meets_ensemble(replica)))
        roster->quiet_ticks = 0;
    else if (roster->quiet_ticks < UINT32_MAX / TICK_MS)
        roster->quiet_ticks++;
    for (size_t i = 0; i < replica->ensemble.member_count; i++) {
        struct member *member = replica->ensemble.members[i];
        if (!member->up)
            introduce(replica, member);
        else if (member->greeted &&
                 is_other(replica, member->said.cluster, &member->said.switched)) /* This replica was empty then. */
            ensemble_drop(replica, member, ERR_OTHER_CLUSTER);
    }
}

/* --- the sum --- */

uint32_t answers_ahead(const struct replica *replica)
{
    const uint64_t own = store_last_zxid(replica->store);
    for (size_t i = 0; i < replica->ensemble.member_count; i++) {
        const struct member *member = replica->ensemble.members[i];
        if (!member->up || !is_own(replica, member->said.cluster))
            continue;
        if (member->said.last_zxid > own ||
            (member->said.last_zxid == own && member->said.recovers && member->id > replica->id))
            return member->id;
    }
    return 0;
}

/* Returns whether this replica was given a backup, or a member has written one to its disk. A member that belongs to no
 * cluster can have entries for no other reason. */
static bool meets_backup(const struct replica *replica)
{
    for (size_t i = 0; i < replica->ensemble.member_count; i++)
        if (replica->ensemble.members[i]->greeted && replica->ensemble.members[i]->said.last_zxid != 0 &&
            !replica->ensemble.members[i]->said.switched.is_pending)
            return true;
    return replica->ensemble.roster->restore.path || restored_zxid(replica->state) != 0;
}

static enum rule_peers sum_for_empty_disk(struct replica *replica)
{
    const struct roster *roster = replica->ensemble.roster;
    const struct membership *given = &roster->given;
    if (meets_ensemble(replica))
        return PEERS_EXIST;
    for (size_t i = 0; i < given->count; i++) {
        const struct member *member = peers_find(replica, given->list[i].id);
        if (given->list[i].id != replica->id && (!member || !member->greeted))
            return PEERS_PENDING;
    }
    uint32_t wait_ms = members_have_port(replica) ? ANSWER_MS : 0;
    if (roster->restore.state)
        wait_ms = RESTORE_WAIT_MS;
    if (roster->quiet_ticks * TICK_MS < wait_ms)
        return PEERS_PENDING;
    return replica->has_saved_members && !meets_backup(replica) ? PEERS_LOST : PEERS_SILENT;
}

enum rule_peers answers_sum(struct replica *replica, enum rule_disk disk)
{
    const struct roster *roster = replica->ensemble.roster;
    uint32_t wait_ms = ANSWER_MS;
    if (roster->successor != 0)
        return PEERS_WENT_ON;
    if (replica->serving || roster->leader_ticks > 0)
        return PEERS_LEAD;
    if (switch_is_pending(replica))
        return switch_call_roll(replica, NULL, 0).winner != 0 ? PEERS_SILENT : PEERS_PENDING;
    if (disk == HAS_NOTHING)
        return sum_for_empty_disk(replica);
    if (roster->options & ASKS_RECOVER)
        wait_ms =
            RECOVER_MS + (meets_data(replica) ? RECOVER_SILENCES * (uint32_t)zab_silence_ms(replica->ensemble.zab) : 0);
    if (roster->quiet_ticks * TICK_MS < wait_ms)
        return PEERS_PENDING;
    if (roster->options & ASKS_RECOVER)
        return answers_ahead(replica) != 0 ? PEERS_AHEAD : PEERS_SILENT;
    return (roster->options & ASKS_ADOPT) && adopt_left_out(replica) != 0 ? PEERS_LEFT_OUT : PEERS_SILENT;
}
