#include "replica/runtime/leader/leader_query.h"

#include <stdlib.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/runtime/loop/attachment.h"

/* A mount has one heartbeat and one attach under way, at most LIMIT_SYNCS syncs and LIMIT_QUERIES queries; a follower
 * sends one query of each kind per turn. Beyond this limit a query is dropped, which its sender tolerates. */
enum { QUESTIONS_MAX = 65536 };
/* Heartbeats wait for each other 1 ms for so many links, which saves rounds between the replicas. The answers must
 * still come often enough to replace the link's pings. */
enum { GATHER_LINKS = 64, GATHER_MAX_MS = 25 };
#define TOKEN_CONFIRMED UINT64_MAX /* the token of all queries that wait only for the commit of their zxid */

static void answer_committed(struct replica *replica);

static struct leader_query *add(struct replica *replica, enum leader_query_kind kind, struct attachment *attachment)
{
    struct leader_queries *queries = &replica->leader.queries;
    if (queries->count >= QUESTIONS_MAX)
        return NULL;
    struct leader_query *query = mem_new(sizeof *query);
    query->kind = kind;
    query->attachment = attachment;
    DL_APPEND(queries->list, query);
    queries->count++;
    return query;
}

/* A later heartbeat of the same mount must not change this query any more. */
static void seal_query(const struct leader_query *query)
{
    if (query->attachment && query->attachment->heartbeat == query)
        query->attachment->heartbeat = NULL;
}

static void forget(struct leader_queries *queries, struct leader_query *query)
{
    seal_query(query);
    DL_DELETE(queries->list, query);
    queries->count--;
    free(query->sessions);
    free(query);
}

/* --- queueing --- */

/* Only a mount's newest heartbeat counts: acknowledging it acknowledges all earlier ones. */
void leader_query_heartbeat(struct replica *replica, struct attachment *attachment,
                            const struct message_heartbeat *heartbeat)
{
    struct leader_queries *queries = &replica->leader.queries;
    if (!attachment->heartbeat)
        attachment->heartbeat = add(replica, LEADER_QUERY_HEARTBEAT, attachment);
    if (!attachment->heartbeat)
        return;
    attachment->heartbeat->heartbeat = *heartbeat;
    attachment->heartbeat->heartbeat.commit = zab_shown(replica->ensemble.zab);
    queries->gathers = true;
}

void leader_query_level(struct replica *replica, struct attachment *attachment, uint64_t id,
                        leader_query_answer *answer)
{
    struct leader_query *query = add(replica, LEADER_QUERY_COMMIT_POINT, attachment);
    if (!query)
        return;
    query->id = id;
    query->answer = answer;
    replica->leader.queries.fresh = true;
}

uint64_t leader_query_shared_level(struct replica *replica, leader_query_answer *answer)
{
    struct leader_queries *queries = &replica->leader.queries;
    if (!queries->ticket_open) {
        const size_t before = queries->count;
        leader_query_level(replica, NULL, ++queries->last_ticket, answer);
        queries->ticket_open = queries->count > before;
    }
    return queries->last_ticket;
}

void leader_query_sessions(struct replica *replica, uint32_t peer, const struct peer_heartbeats *heartbeats)
{
    struct leader_query *query = add(replica, LEADER_QUERY_SESSIONS, NULL);
    if (!query)
        return;
    query->peer = peer;
    query->tag = heartbeats->tag;
    query->sessions = mem_copy(heartbeats->sessions, heartbeats->count * sizeof *query->sessions);
    query->session_count = heartbeats->count;
    replica->leader.queries.fresh = true;
}

void leader_query_barrier(struct replica *replica, uint32_t peer, uint64_t tag)
{
    struct leader_query *query = add(replica, LEADER_QUERY_BARRIER, NULL);
    if (!query)
        return;
    query->peer = peer;
    query->tag = tag;
    if (zab_is_quorum_with(replica->ensemble.zab, peer)) {
        query->token = ++replica->leader.queries.last_token;
        leader_queries_led(replica, query->token, zab_shown(replica->ensemble.zab));
    } else {
        replica->leader.queries.fresh = true;
    }
}

/* --- asking --- */

/* A mount that waits for the answer to its ATTACH keeps its session alive too (attach_takes_heartbeat). */
static uint64_t beating_session(const struct attachment *attachment)
{
    return attachment->state == ASKING ? attachment->asked.session : attachment->session;
}

/* A follower's heartbeats and its other queries go to the leader in one message each, under one token. */
static void ask_leader(struct replica *replica, uint64_t token)
{
    uint64_t *sessions = mem_array(LIMIT_HEARTBEATS, sizeof *sessions);
    struct leader_query *query;
    size_t count = 0;
    bool beats = false, barrier = false;
    DL_FOREACH(replica->leader.queries.list, query)
    {
        if (query->token != token)
            continue;
        if (query->kind != LEADER_QUERY_HEARTBEAT)
            barrier = true;
        else if (beating_session(query->attachment))
            sessions[count++] = beating_session(query->attachment);
        beats |= query->kind == LEADER_QUERY_HEARTBEAT;
    }
    uint32_t leader = zab_leader(replica->ensemble.zab);
    if (beats)
        peers_send(replica, leader,
                   &(struct peer_message){.kind = PEER_HEARTBEATS,
                                          .heartbeats = {.tag = token, .sessions = sessions, .count = count}});
    if (barrier)
        peers_send(replica, leader, &(struct peer_message){.kind = PEER_BARRIER, .barrier = {.tag = token}});
    free(sessions);
}

uint64_t leader_queries_due_ms(const struct replica *replica)
{
    const struct leader_queries *queries = &replica->leader.queries;
    if (!replica->serving || !(queries->fresh || queries->gathers))
        return UINT64_MAX;
    const uint64_t gather_ms = number_min(replica->mounts.link_count / GATHER_LINKS, GATHER_MAX_MS);
    return queries->fresh || gather_ms == 0 ? 0 : queries->asked_ms + gather_ms;
}

/* Gives the token to the unsent queries. Heartbeats that do not fit into one message wait for the next turn. */
static void give_token(struct leader_queries *queries, uint64_t token)
{
    struct leader_query *query;
    size_t heartbeats = 0;
    DL_FOREACH(queries->list, query)
    {
        if (query->token != 0 || (query->kind == LEADER_QUERY_HEARTBEAT && ++heartbeats > LIMIT_HEARTBEATS))
            continue;
        query->token = token;
        seal_query(query);
    }
    queries->fresh = heartbeats > LIMIT_HEARTBEATS;
    queries->gathers = queries->ticket_open = false;
}

void leader_queries_ask(struct replica *replica)
{
    struct leader_queries *queries = &replica->leader.queries;
    answer_committed(replica);
    const uint64_t due_ms = leader_queries_due_ms(replica);
    if (due_ms == UINT64_MAX || due_ms > clock_ms())
        return;
    const uint64_t token = ++queries->last_token;
    queries->asked_ms = clock_ms();
    give_token(queries, token);
    if (zab_role(replica->ensemble.zab) == ZAB_LEADING)
        replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_BARRIER, .token = token});
    else
        ask_leader(replica, token);
}

void leader_queries_ask_anew(struct replica *replica)
{
    struct leader_query *query, *next;
    DL_FOREACH_SAFE(replica->leader.queries.list, query, next)
    {
        query->token = 0;
        if (!query->attachment && query->kind != LEADER_QUERY_COMMIT_POINT)
            forget(&replica->leader.queries, query);
    }
    replica->leader.queries.awaited_zxid = 0;
    replica->leader.queries.fresh = replica->leader.queries.count > 0;
}

/* --- answering --- */

/* Returns whether the session is alive, and if so records its heartbeat. The result is false as soon as the close is
 * proposed. Otherwise the mount would rely on its session for too long. A new leader may have such a close among the
 * entries that it has not applied yet. */
static bool session_lives(struct replica *replica, uint64_t id)
{
    struct live_session *session = session_table_find(&replica->session_table, id);
    if (!session_table_serves(session))
        return false;
    session_table_heard(&replica->session_table, session);
    return !replica->leader.taking_over;
}

static void acknowledge(struct replica *replica, const struct leader_query *query, bool refusing)
{
    struct message ack = {.kind = MESSAGE_HEARTBEAT_ACK, .heartbeat = query->heartbeat};
    ack.heartbeat.refusing = refusing;
    ack.heartbeat.lags = progress_lags(&replica->progress);
    attachment_send(replica, query->attachment, &ack);
}

/* Tells the replica that has asked which of its sessions are alive. */
static void answer_sessions(struct replica *replica, const struct leader_query *query)
{
    struct peer_message acks = {.kind = PEER_HEARTBEAT_ACKS};
    size_t count = 0;
    for (size_t i = 0; i < query->session_count; i++)
        if (session_lives(replica, query->sessions[i]))
            query->sessions[count++] = query->sessions[i];
    acks.heartbeats = (struct peer_heartbeats){query->tag, query->sessions, count, replica->full};
    if (query->peer == replica->id)
        replica->confirmed(replica, &acks.heartbeats);
    else
        peers_send(replica, query->peer, &acks);
}

static void answer(struct replica *replica, struct leader_query *query, uint64_t zxid)
{
    struct attachment *attachment = query->attachment;
    struct peer_message done = {.kind = PEER_BARRIER_DONE, .barrier = {query->tag, zxid}};
    switch (query->kind) {
    case LEADER_QUERY_HEARTBEAT:
        if (!beating_session(attachment) || session_lives(replica, beating_session(attachment)))
            acknowledge(replica, query, replica->full);
        break;
    case LEADER_QUERY_COMMIT_POINT:
        query->answer(replica, attachment, query->id, zxid);
        break;
    case LEADER_QUERY_SESSIONS:
        answer_sessions(replica, query);
        break;
    case LEADER_QUERY_BARRIER:
        peers_send(replica, query->peer, &done);
        break;
    }
}

/* Returns the first query with this token, or NULL. `heartbeat` selects heartbeats or all other queries. */
static struct leader_query *find(const struct leader_queries *queries, uint64_t token, bool heartbeat)
{
    struct leader_query *query;
    DL_FOREACH(queries->list, query)
    {
        if (query->token == token && (query->kind == LEADER_QUERY_HEARTBEAT) == heartbeat)
            break;
    }
    return query;
}

/* Works like find, and removes the query from the list. */
static struct leader_query *take(struct leader_queries *queries, uint64_t token, bool heartbeat)
{
    struct leader_query *query = find(queries, token, heartbeat);
    if (!query)
        return NULL;
    DL_DELETE(queries->list, query);
    queries->count--;
    return query;
}

static void end(struct leader_query *query)
{
    free(query->sessions);
    free(query);
}

/* A query that needed no barrier may follow one with a later zxid, and then waits for that commit too. */
static void answer_committed(struct replica *replica)
{
    struct leader_queries *queries = &replica->leader.queries;
    const uint64_t committed = zab_committed(replica->ensemble.zab);
    while (queries->awaited_zxid != 0 && queries->awaited_zxid <= committed) {
        struct leader_query *query = find(queries, TOKEN_CONFIRMED, false);
        queries->awaited_zxid = query ? query->zxid : 0;
        if (!query || query->zxid > committed)
            return;
        DL_DELETE(queries->list, query);
        queries->count--;
        answer(replica, query, query->zxid);
        end(query);
    }
}

/* Makes the queries of `token` that ask for the commit point wait until `zxid` is committed. */
static void await_commit(struct leader_queries *queries, uint64_t token, uint64_t zxid)
{
    struct leader_query *query;
    DL_FOREACH(queries->list, query)
    {
        if (query->token != token || (query->kind != LEADER_QUERY_COMMIT_POINT && query->kind != LEADER_QUERY_BARRIER))
            continue;
        query->token = TOKEN_CONFIRMED;
        query->zxid = zxid;
        if (queries->awaited_zxid == 0 || zxid < queries->awaited_zxid)
            queries->awaited_zxid = zxid;
    }
}

void leader_queries_led(struct replica *replica, uint64_t token, uint64_t zxid)
{
    session_table_pass_time(&replica->session_table, clock_ms()); /* This turn may have waited for the disk. */
    answer_committed(replica);
    if (zxid > zab_committed(replica->ensemble.zab))
        await_commit(&replica->leader.queries, token, zxid);
    for (int heartbeat = 0; heartbeat < 2; heartbeat++) {
        struct leader_query *query;
        while ((query = take(&replica->leader.queries, token, heartbeat))) {
            answer(replica, query, zxid);
            end(query);
        }
    }
}

static bool among(const struct peer_heartbeats *acks, uint64_t session)
{
    for (size_t i = 0; i < acks->count; i++)
        if (acks->sessions[i] == session)
            return true;
    return false;
}

void leader_queries_acknowledged(struct replica *replica, const struct peer_heartbeats *acks)
{
    struct leader_query *query;
    if (acks->tag & TAG_OF_CLIENTS) {
        replica->confirmed(replica, acks);
        return;
    }
    if (acks->tag == 0)
        return;
    while ((query = take(&replica->leader.queries, acks->tag, true))) {
        uint64_t session = beating_session(query->attachment);
        if (!session || among(acks, session))
            acknowledge(replica, query, acks->refusing);
        end(query);
    }
}

void leader_queries_answered(struct replica *replica, const struct peer_barrier *barrier)
{
    struct leader_query *query;
    if (barrier->tag == 0)
        return;
    while ((query = take(&replica->leader.queries, barrier->tag, false))) {
        answer(replica, query, barrier->zxid);
        end(query);
    }
}

/* --- forgetting --- */

void leader_queries_forget(struct replica *replica, const struct attachment *attachment)
{
    struct leader_query *query, *next;
    DL_FOREACH_SAFE(replica->leader.queries.list, query, next)
    {
        if (query->attachment == attachment)
            forget(&replica->leader.queries, query);
    }
}

void leader_queries_forget_peer(struct replica *replica, uint32_t peer)
{
    struct leader_query *query, *next;
    DL_FOREACH_SAFE(replica->leader.queries.list, query, next)
    {
        if (!query->attachment && query->peer == peer)
            forget(&replica->leader.queries, query);
    }
}

void leader_queries_free(struct replica *replica)
{
    struct leader_query *query, *next;
    DL_FOREACH_SAFE(replica->leader.queries.list, query, next)
    forget(&replica->leader.queries, query);
}
