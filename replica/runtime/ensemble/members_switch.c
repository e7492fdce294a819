#include "replica/runtime/ensemble/members_switch.h"

#include <inttypes.h>
#include <sodium.h>

#include "replica/runtime/leader/members_internal.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/hash.h"
#include "replica/state/zk_origin.h"

bool switch_is_pending(const struct replica *replica)
{
    return state_is_pending(replica->state) && store_last_zxid(replica->store) == state_zxid(replica->state);
}

/* --- greetings --- */

static uint64_t hash_cluster(const uint8_t *cluster)
{
    return sodium_is_zero(cluster, CLUSTER_ID_BYTES) ? 0 : hash_bytes(cluster, CLUSTER_ID_BYTES, 0);
}

struct peer_switch switch_greeting(const struct replica *replica)
{
    const struct zk_origin *origin = state_zk_origin(replica->state);
    struct peer_switch own = {.origin_zxid = origin->zxid,
                              .is_pending = state_is_pending(replica->state),
                              .keeps_way_back = (replica->zookeeper.features & ZOOKEEPER_WAY_BACK) != 0};
    if (own.is_pending) {
        own.digest = state_digest(replica->state);
        own.cluster_hash = hash_cluster(origin->cluster);
        own.keys_digest = state_keys_digest(replica->state);
        own.seat = replica->ensemble.seat;
    }
    return own;
}

/* An ensemble begins with the newest of its members' states, so an older origin belongs to an earlier switch. */
static bool may_follow(const struct peer_switch *pending, const uint8_t *cluster, const struct peer_switch *begun)
{
    const uint64_t hash = hash_cluster(cluster);
    return hash != 0 && begun->origin_zxid >= pending->origin_zxid &&
           (pending->cluster_hash == 0 || pending->cluster_hash == hash);
}

bool switch_separates(const struct replica *replica, const uint8_t *cluster, const struct peer_switch *peer)
{
    const struct peer_switch own = switch_greeting(replica);
    if (own.is_pending)
        return !peer->is_pending && !may_follow(&own, cluster, peer);
    if (!cluster_is_named(replica->state))
        return false;
    if (peer->is_pending)
        return !may_follow(peer, state_cluster(replica->state), &own);
    return hash_cluster(cluster) != 0 && peer->origin_zxid != own.origin_zxid;
}

int switch_check_hello(const struct replica *replica, const struct peer_hello *hello, char *text, size_t text_len)
{
    const struct peer_switch own = switch_greeting(replica), *peer = &hello->switched;
    if (!switch_separates(replica, hello->cluster, peer))
        return ERR_OK;
    const bool is_ahead = own.is_pending || (!peer->is_pending && own.origin_zxid > peer->origin_zxid);
    const uint32_t ahead = is_ahead ? replica->id : hello->id, behind = is_ahead ? hello->id : replica->id;
    if (!own.is_pending && !peer->is_pending)
        return error_say(
            ERR_OTHER_CLUSTER, text, text_len,
            "replica %u has data from before the switch from ZooKeeper: start it with an empty data directory", behind);
    const bool has_switched_before = own.origin_zxid != 0 && peer->origin_zxid != 0;
    return error_say(
        ERR_OTHER_CLUSTER, text, text_len, "replica %u has ZooKeeper's data, and waits for %s on replica %u", ahead,
        has_switched_before ? "pactctl to-zookeeper and from-zookeeper --anew" : "pactctl from-zookeeper", behind);
}

/* --- the founding --- */

static struct roll_answer answer_of(const struct replica *replica, uint32_t id)
{
    if (id == replica->id)
        return (struct roll_answer){id, state_zxid(replica->state), switch_greeting(replica)};
    const struct member *member = peers_find(replica, id);
    /* A member with entries after its pending state belongs to an ensemble that has begun. */
    if (!member || !member->greeted || member->said.last_zxid >> 32 != member->said.switched.origin_zxid >> 32)
        return (struct roll_answer){.id = id};
    return (struct roll_answer){id, member->said.last_zxid, member->said.switched};
}

struct roll_verdict switch_call_roll(const struct replica *replica, char *text, size_t text_len)
{
    const struct membership *given = &replica->ensemble.roster->given;
    struct roll_answer answers[LIMIT_ENSEMBLE] = {
        answer_of(replica, replica->id)}; /* An embedded replica has no list. */
    for (size_t i = 0; i < given->count; i++)
        answers[i] = answer_of(replica, given->list[i].id);
    return roll_call(answers, given->count > 0 ? given->count : 1, text, text_len);
}

static int advance_state(struct replica *replica, uint64_t zxid)
{
    struct result result;
    const struct entry idle = {
        .zxid = zxid, .request = {.kind = OP_SET_STATE_VERSION, .state_version = state_version(replica->state)}};
    state_apply(replica->state, &idle, &result, NULL);
    return restore_write_state(replica->store, replica->state);
}

int switch_accept(struct replica *replica, struct roll_verdict verdict)
{
    struct start_notes notes = store_start_notes(replica->store);
    report(REPORT_INFO,
           "all members have ZooKeeper's data: the ensemble begins with that of member %u, at zxid %" PRIx64,
           verdict.winner, verdict.zxid);
    notes.roll_called = true;
    notes.founders_voted = verdict.all_voted;
    const int code = members_keep_notes(replica, notes);
    if (code != ERR_OK || verdict.winner != replica->id || verdict.zxid == state_zxid(replica->state))
        return code;
    return advance_state(replica, verdict.zxid);
}

uint64_t switch_least_to_lead(const struct replica *replica)
{
    if (!switch_is_pending(replica))
        return 0;
    return replica->ensemble.roster->founds ? replica->ensemble.roster->switch_zxid : UINT64_MAX;
}
