/* Does for a leader what replica/runtime does: proposes, feeds the followers, answers syncs and names new disks. */
#include <assert.h>

#include "proto/base/memory.h"
#include "tests/support/zab_shell_internal.h"

bool shell_leads(const struct shell_node *node)
{
    return node->zab != NULL && zab_role(node->zab) == ZAB_LEADING && zab_phase(node->zab) == ZAB_BROADCAST;
}

int shell_propose(struct shell *shell, struct shell_node *node, struct logs_content content)
{
    int64_t stamp_ns;
    const int code = zab_propose(node->zab, (struct zab_clocks){0}, &content.zxid, &stamp_ns);
    content.proposer = node->id;
    if (code == ERR_OK)
        shell_append(shell, node, content);
    return code;
}

/* --- the followers' streams, as in follower.c and stream.c --- */

void shell_begin_feed(struct shell *shell, struct shell_node *node, const struct zab_action *action)
{
    const struct logs *logs = &shell->logs;
    const uint32_t sent = logs_up_to(logs, node->disk.log, action->zxid);
    if (logs_zxid(logs, sent) != action->zxid ||
        (!action->snapshot && !logs_begins_with(logs, sent, node->disk.purged)))
        shell_wrong(shell, "Log: %u is to feed %u after %s, which its log lacks", node->id, action->peer,
                    shell_zxid_text(action->zxid));
    node->memory.feeds[action->peer].state = action->snapshot ? FEED_SNAPSHOT_DUE : FEED_ENTRIES;
    node->memory.feeds[action->peer].sent = sent;
}

bool shell_can_feed(const struct shell_node *node, uint32_t peer)
{
    const enum feed_state state = node->memory.feeds[peer].state;
    if (node->zab == NULL || state == FEED_OFF)
        return false;
    return state != FEED_ENTRIES || node->memory.feeds[peer].sent != node->disk.log;
}

/* A state with entries that may be uncommitted must not go into a snapshot. The leader sends the one on its disk. */
static void begin_snapshot(struct shell *shell, struct shell_node *node, uint32_t peer)
{
    struct shell_memory *memory = &node->memory;
    struct zab_update update = {0};
    const bool is_committed = logs_begins_with(&shell->logs, memory->applied, memory->loaded);
    memory->feeds[peer].state = FEED_SNAPSHOT_BEGUN;
    memory->feeds[peer].sent = is_committed ? memory->applied : node->disk.snapshot;
    zab_snapshot_begun(node->zab, peer, logs_zxid(&shell->logs, memory->feeds[peer].sent), &update);
    shell_carry_out(shell, node, &update);
}

/* A message has entries of one epoch only. */
static void send_entries(struct shell *shell, struct shell_node *node, uint32_t peer, uint32_t most)
{
    const struct logs *logs = &shell->logs;
    const uint32_t previous = node->memory.feeds[peer].sent, sent = logs_length(logs, previous);
    const uint32_t furthest = logs_first(logs, node->disk.log, sent + most);
    const uint64_t first = logs_zxid(logs, logs_first(logs, furthest, sent + 1));
    const uint32_t last = logs_up_to(logs, furthest, ZXID(ZXID_EPOCH(first), UINT32_MAX));
    const struct shell_packet packet = {
        .log = last,
        .message = zab_entries(node->zab, logs_zxid(logs, previous), first, logs_length(logs, last) - sent)};
    node->memory.feeds[peer].sent = last;
    shell->network->send(shell, node->id, peer, &packet);
}

void shell_feed(struct shell *shell, struct shell_node *node, uint32_t peer, uint32_t most)
{
    switch (node->memory.feeds[peer].state) {
    case FEED_SNAPSHOT_DUE:
        begin_snapshot(shell, node, peer);
        break;
    case FEED_SNAPSHOT_BEGUN:
        node->memory.feeds[peer].state = FEED_ENTRIES;
        shell->network->send(shell, node->id, peer,
                             &(struct shell_packet){.kind = PACKET_SNAPSHOT_END, .log = node->memory.feeds[peer].sent});
        break;
    case FEED_ENTRIES:
        send_entries(shell, node, peer, most);
        break;
    case FEED_OFF:
        abort();
    }
}

/* --- syncs and leases, as in leader_query.c --- */

void shell_ask(struct shell *shell, struct shell_node *node)
{
    if (zab_role(node->zab) == ZAB_FOLLOWING)
        shell->network->send(shell, node->id, zab_leader(node->zab),
                             &(struct shell_packet){.kind = PACKET_QUESTION, .log = shell->past.applied});
    else
        shell_query(shell, node, node->id, shell->past.applied);
}

void shell_query(struct shell *shell, struct shell_node *node, uint32_t asker, uint32_t applied)
{
    uint64_t token = 0;
    while (token < SHELL_QUERIES && node->memory.queries[token].state != QUERY_FREE)
        token++;
    if (!shell_leads(node) || token == SHELL_QUERIES)
        return;
    struct shell_query *query = &node->memory.queries[token];
    query->applied = applied;
    if (asker != node->id && zab_is_quorum_with(node->zab, asker)) {
        query->state = QUERY_AWAITS_COMMIT;
        query->answer = zab_shown(node->zab);
        shell_answer_queries(shell, node);
        return;
    }
    query->state = QUERY_AWAITS_PONGS;
    query->newest_epoch = shell->past.newest_epoch;
    shell_step(shell, node, (struct zab_event){.kind = ZAB_BARRIER, .token = token});
}

void shell_barrier_done(struct shell *shell, struct shell_node *node, const struct zab_action *action)
{
    assert(action->token < SHELL_QUERIES);
    struct shell_query *query = &node->memory.queries[action->token];
    shell_check_lease(shell, node, query);
    query->state = QUERY_AWAITS_COMMIT;
    query->newest_epoch = 0;
    query->answer = action->zxid;
}

void shell_answer_queries(struct shell *shell, struct shell_node *node)
{
    for (size_t i = 0; i < SHELL_QUERIES; i++) {
        struct shell_query *query = &node->memory.queries[i];
        if (query->state != QUERY_AWAITS_COMMIT || query->answer > zab_committed(node->zab))
            continue;
        shell->counts[COUNT_SYNCS]++;
        shell_check_sync(shell, node, query);
        memset(query, 0, sizeof *query);
    }
}

/* --- new disks, as in name_member, members_promote and see_own_name --- */

static struct zab_peer_status status_of(const struct shell_node *node, uint32_t peer)
{
    struct zab_peer_status peers[SHELL_IDS];
    const size_t count = zab_peers(node->zab, peers, SHELL_IDS);
    for (size_t i = 0; i < count; i++)
        if (peers[i].id == peer)
            return peers[i];
    return (struct zab_peer_status){0};
}

bool shell_can_name(const struct shell *shell, const struct shell_node *node, uint32_t peer)
{
    const struct logs_entry *last = &shell->logs.at[node->disk.log];
    const uint8_t named = last->content.members.disks[peer];
    if (!shell_leads(node) || named == node->memory.peer_disks[peer])
        return false;
    const struct zab_peer_status status = status_of(node, peer);
    if (!status.synchronised)
        return false;
    if (last->list == 0)
        return !status.voter;
    return zab_list_settled(node->zab) && (named != ANY_DISK || !status.voter);
}

void shell_name(struct shell *shell, struct shell_node *node, uint32_t peer)
{
    const struct logs_entry *last = &shell->logs.at[node->disk.log];
    struct logs_content content = {.kind = last->list != 0 ? ENTRY_LIST : ENTRY_NAME, .members = last->content.members};
    content.members.disks[peer] = node->memory.peer_disks[peer];
    snprintf(content.text, sizeof content.text, "name-%u-%u", peer, content.members.disks[peer]);
    shell_propose(shell, node, content);
}

bool shell_sees_own_name(const struct shell *shell, const struct shell_node *node)
{
    return node->zab != NULL && !zab_voter(node->zab) &&
           shell->logs.at[node->memory.applied].content.members.disks[node->id] == node->disk.number;
}

void shell_take_vote(struct shell *shell, struct shell_node *node)
{
    shell->counts[COUNT_NAMED]++;
    shell_step(shell, node, (struct zab_event){.kind = ZAB_NAMED});
}
