/* What the client knows of the ensemble's members, and how it asks all of them when it hears no leader.
 *
 * One replica's silence or refusal says nothing about the ensemble: that replica may hang, be cut off, or have the
 * wrong data directory. A client with client_options.asks_members therefore decides only from the answers of all:
 *
 *   answers                                       the client
 *   a member has a leader                         moves to that member, and its syncs go on waiting
 *   most refuse the key or are another cluster    is rejected, and its syncs fail with OUTCOME_UNKNOWN
 *   none has a leader, and one was restored       the same
 *   most are strangers                            fails its syncs with OUTCOME_UNKNOWN, but is not rejected
 *   none has a leader                             fails the syncs that are older than the question with NO_QUORUM
 *
 * A *stranger* refuses the key and names another cluster. Nobody has revoked the key there, so the client keeps what it
 * has saved. But the strangers may be a restored cluster with new keys, so the client's tree may be out of date.
 *
 * A client with client_options.prefers_near also moves to a server that is clearly nearer than its own.
 *
 * All of this runs in the client thread. */
#include <sodium.h>
#include <string.h>

#include "fs/client/client_internal.h"
#include "fs/client/session/learner_handover.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

enum {
    /* The first round is over when the leader has been silent for NO_LEADER_GRACE_MS. An election is over sooner than
     * the round begins. */
    ASK_AFTER_MS = NO_LEADER_GRACE_MS - PROBE_SILENCE_MS,
    ASK_EVERY_MS = 500,     /* This is the time between two rounds that no sync waits for, and between two moves. */
    ELECTION_MS = 1000,     /* Members that have just lost their leader get this time to elect the next. */
    RESTORED_ZXID_BIT = 53, /* A restore takes its first epoch from the clock, which gives zxids above this bit. */
};

/* --- the list --- */

void client_members_open(struct client *client, const struct client_options *options)
{
    struct client_members *members = &client->members;
    members->are_asked = options->asks_members;
    members->prefers_near = options->prefers_near;
    members->guard_start = options->asks_members && options->seen != NULL;
    if (client->will != NULL && client->will->knows_members)
        members->list = client->will->members;
    else if (options->members != NULL)
        servers_split(&members->list, options->members);
    servers_expect(&members->list);
}

static void learn_members(struct client *client, const struct message_status *status)
{
    struct client_members *members = &client->members;
    servers_of_members(&members->list, status->members, status->member_count);
    servers_expect(&members->list);
    if (client->events.listed != NULL) {
        char list[SERVERS_TEXT_BYTES];
        servers_print(&members->list, list);
        client->events.listed(client->events.arg, list);
    }
    if (client->will == NULL)
        return;
    client->will->knows_members = false; /* The process may die during the copy. */
    client->will->members = members->list;
    client->will->knows_members = true;
}

/* The servers are the members of the ensemble, from the first change on. A replica tells them when they change. */
static void follow_members(struct client *client, const struct message_status *status)
{
    if (status->members_zxid <= client->members_zxid)
        return;
    client->members_zxid = status->members_zxid;
    mutex_lock(&client->mutex);
    servers_follow(&client->servers, status->members, status->member_count);
    mutex_unlock(&client->mutex);
    if (client->events.members != NULL) {
        char list[SERVERS_TEXT_BYTES];
        servers_print(&client->servers, list);
        client->events.members(client->events.arg, list);
    }
    if (client->will == NULL)
        return;
    client->will->members_zxid = 0; /* while it is written */
    client->will->servers = client->servers;
    client->will->members_zxid = client->members_zxid;
}

/* A replica with an empty directory belongs to no cluster yet. */
static bool is_a_cluster(const uint8_t cluster[CLUSTER_ID_BYTES])
{
    static const uint8_t none[CLUSTER_ID_BYTES];
    return memcmp(cluster, none, sizeof none) != 0;
}

/* Takes the members that a status lists, unless they are another cluster's. Returns what the status means. */
static enum probe_answer judge_status(void *arg, const struct message_status *status)
{
    struct client *client = arg;
    struct client_info info = {0};
    mutex_lock(&client->mutex);
    learner_info(client->learner, clock_boot_ms(), &info);
    const uint64_t seen = learner_seen_zxid(client->learner);
    mutex_unlock(&client->mutex);
    if (!is_a_cluster(status->cluster))
        return PROBE_NO_LEADER;
    if (is_a_cluster(info.cluster) && memcmp(info.cluster, status->cluster, sizeof info.cluster) != 0) {
        const bool is_restored = status->leader != 0 && status->zxid >> RESTORED_ZXID_BIT && status->zxid > seen;
        return is_restored ? PROBE_RESTORED : PROBE_OTHER_CLUSTER;
    }
    if (client->members.are_asked && status->members_zxid >= client->members_zxid)
        learn_members(client, status);
    if (is_a_cluster(info.cluster) || !client->members.are_asked)
        follow_members(client, status);
    return status->leader != 0 ? PROBE_LEADER : PROBE_NO_LEADER;
}

void client_members_hear(struct client *client, const struct message_status *status)
{
    const enum probe_answer answer = judge_status(client, status);
    mutex_lock(&client->mutex);
    client->members.led_link = answer == PROBE_LEADER ? client->attached : 0;
    mutex_unlock(&client->mutex);
}

/* --- rejection --- */

static void reject_client(struct client *client, int code)
{
    client->members.rejection = code;
    pthread_cond_broadcast(&client->moved);
}

/* A replica that has accepted the key for a link speaks for the ensemble when it withdraws that key. So does a replica
 * of this cluster that has a leader, but not the client's history. */
void client_members_refused(struct client *client, int code)
{
    const bool is_other_history = code == ERR_OTHER_CLUSTER && client->members.led_link == client->attached;
    if (client->members.are_asked && (code == ERR_BAD_KEY || code == ERR_ACCESS || is_other_history))
        reject_client(client, code);
}

/* Returns whether so many of these servers give the answer that they would be a majority of the members. */
static bool is_said_by_most(const struct client *client, const struct servers *servers, enum probe_answer answer)
{
    const struct client_members *members = &client->members;
    size_t count = 0;
    for (size_t i = 0; i < servers->count; i++)
        count += probe_answer_of(members->probe, servers->list[i].address) == answer;
    return count > (members->list.count > 0 ? members->list.count : servers->count) / 2;
}

/* The two lists are counted apart, because they may have different addresses for one replica. */
static bool most_answer(const struct client *client, enum probe_answer answer)
{
    return is_said_by_most(client, &client->members.list, answer) || is_said_by_most(client, &client->servers, answer);
}

static bool none_has_leader(const struct probe *probe)
{
    return probe_round_is_over(probe) && probe_count(probe, PROBE_LEADER) == 0;
}

bool client_members_refuse_key(const struct client *client)
{
    return client->members.probe != NULL && most_answer(client, PROBE_BAD_KEY);
}

static int find_rejection(const struct client *client)
{
    const struct probe *probe = client->members.probe;
    if (most_answer(client, PROBE_OTHER_CLUSTER) || most_answer(client, PROBE_RESTORED) ||
        (none_has_leader(probe) && probe_count(probe, PROBE_RESTORED) > 0))
        return ERR_OTHER_CLUSTER;
    return client_members_refuse_key(client) ? ERR_BAD_KEY : ERR_OK;
}

static void tell_rejection(struct client *client)
{
    mutex_lock(&client->mutex);
    const int code = client->members.rejection;
    if (code != ERR_OK)
        learner_give_up_syncs(client->learner, UINT64_MAX, ERR_OUTCOME_UNKNOWN, &client->output);
    mutex_unlock(&client->mutex);
    if (code != ERR_OK && code != client->members.told && client->events.rejected != NULL)
        client->events.rejected(client->events.arg, code);
    client->members.told = code;
}

/* --- asking --- */

void client_members_stop(struct client *client)
{
    probe_destroy(client->members.probe);
    client->members.probe = NULL;
    mutex_lock(&client->mutex);
    client->members.are_silent = false;
    mutex_unlock(&client->mutex);
}

static void add_servers(struct probe *probe, const struct servers *servers)
{
    for (size_t i = 0; i < servers->count; i++)
        probe_add(probe, servers->list[i].address);
}

/* A sync may give up only after a round that began later than the sync. */
static uint64_t run_round(struct client *client, uint64_t last_sync, uint64_t now_ms)
{
    struct client_members *members = &client->members;
    const bool is_due = last_sync > members->round_sync || now_ms >= members->round_ms + ASK_EVERY_MS;
    if (members->probe == NULL || (is_due && probe_round_is_over(members->probe))) {
        if (members->probe == NULL)
            members->probe = probe_new(&client->keys, judge_status, client, now_ms);
        struct client_info info = {0};
        mutex_lock(&client->mutex);
        learner_info(client->learner, now_ms, &info);
        mutex_unlock(&client->mutex);
        probe_set_cluster(members->probe, info.cluster);
        probe_begin_round(members->probe);
        members->round_ms = now_ms;
        members->round_sync = last_sync;
    }
    add_servers(members->probe, &client->servers);
    add_servers(members->probe, &members->list);
    const uint64_t due_ms = probe_run(members->probe, now_ms);
    if (!probe_round_is_over(members->probe))
        return due_ms;
    return number_min(due_ms, last_sync > members->round_sync ? now_ms : members->round_ms + ASK_EVERY_MS);
}

static void conclude_round(struct client *client, uint64_t now_ms)
{
    struct client_members *members = &client->members;
    const struct probe *probe = members->probe;
    const int rejection = find_rejection(client);
    if (probe_count(probe, PROBE_LEADER) > 0)
        members->led_ms = now_ms;
    const bool is_leaderless = none_has_leader(probe) && now_ms >= members->led_ms + ELECTION_MS;
    mutex_lock(&client->mutex);
    if (rejection != ERR_OK)
        reject_client(client, rejection);
    const bool has_strangers = most_answer(client, PROBE_STRANGER);
    if (has_strangers && probe_count(probe, PROBE_LEADER) == 0)
        learner_give_up_syncs(client->learner, members->round_sync, ERR_OUTCOME_UNKNOWN, &client->output);
    const bool gives_up =
        members->rejection == ERR_OK && !has_strangers && learner_no_leader(client->learner) && is_leaderless;
    if (gives_up)
        learner_give_up_syncs(client->learner, members->round_sync, ERR_NO_QUORUM, &client->output);
    members->are_silent = gives_up && probe_count(probe, PROBE_NO_LEADER) == 0;
    mutex_unlock(&client->mutex);
}

static enum probe_answer answer_of_current(struct client *client)
{
    const struct probe *probe = client->members.probe;
    return probe != NULL ? probe_answer_of(probe, servers_current(&client->servers)->address) : PROBE_AWAITED;
}

bool client_members_vouch(struct client *client)
{
    return answer_of_current(client) == PROBE_LEADER;
}

/* Ends a survey that is over. Returns the address of a clearly nearer server, or NULL. */
static const char *conclude_survey(struct client *client, uint64_t now_ms)
{
    const struct servers *servers = &client->servers;
    struct survey *survey = &client->members.survey;
    uint64_t trips_ms[LIMIT_SERVERS];
    for (size_t i = 0; i < servers->count; i++)
        trips_ms[i] = probe_trip_ms(survey->probe, servers->list[i].address);
    survey_end(survey, now_ms);
    const size_t chosen = survey_choose(trips_ms, servers->count, servers->current, randombytes_random());
    return chosen != servers->current ? servers->list[chosen].address : NULL;
}

/* A replica that lags is no choice yet, so the survey is repeated. */
enum probe_answer client_members_judge_candidate(void *arg, const struct message_status *status)
{
    const enum probe_answer answer = judge_status(arg, status);
    for (size_t i = 0; i < status->member_count && answer == PROBE_LEADER; i++)
        if (status->members[i].id == status->replica && (status->members[i].slow & MEMBER_LAGS))
            return PROBE_NO_LEADER;
    return answer;
}

uint64_t client_members_survey(struct client *client)
{
    struct survey *survey = &client->members.survey;
    const uint64_t now_ms = clock_boot_ms();
    if (!client->members.prefers_near || !client->up || client->servers.count == 1 || client->members.probe != NULL) {
        survey_end(survey, now_ms);
        return UINT64_MAX;
    }
    if (survey_is_due(survey, client->trip_ms, now_ms)) {
        survey->probe = probe_new(&client->keys, client_members_judge_candidate, client, now_ms);
        add_servers(survey->probe, &client->servers);
    }
    return survey->probe != NULL ? survey_run(survey, now_ms) : UINT64_MAX; /* A link that is up is watched often. */
}

const char *client_members_better(struct client *client, uint64_t now_ms)
{
    struct client_members *members = &client->members;
    if (survey_is_over(&members->survey))
        return conclude_survey(client, now_ms);
    const enum probe_answer current = answer_of_current(client);
    if (members->probe == NULL || current == PROBE_LEADER || (current == PROBE_AWAITED && client->up) ||
        now_ms < members->moved_ms + ASK_EVERY_MS)
        return NULL;
    const char *address = probe_next_with_leader(members->probe);
    if (address != NULL)
        members->moved_ms = now_ms;
    return address;
}

uint64_t client_members_ask(struct client *client)
{
    if (!client->members.are_asked)
        return UINT64_MAX;
    mutex_lock(&client->mutex);
    const bool is_refused = client->refusal == ERR_BAD_KEY || client->refusal == ERR_OTHER_CLUSTER;
    const bool asks = is_refused || learner_quiet_ms(client->learner) >= ASK_AFTER_MS;
    const uint64_t last_sync = learner_last_sync(client->learner);
    mutex_unlock(&client->mutex);
    if (asks)
        return run_round(client, last_sync, clock_boot_ms());
    if (client->members.probe != NULL)
        client_members_stop(client);
    return UINT64_MAX;
}

void client_members_conclude(struct client *client)
{
    const struct client_members *members = &client->members;
    if (members->probe != NULL && !probe_has_keys(members->probe, &client->keys))
        client_members_stop(client);
    if (members->probe != NULL)
        conclude_round(client, clock_boot_ms());
    if (members->are_asked)
        tell_rejection(client);
}
