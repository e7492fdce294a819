/* Starts a replica, passes it events, and carries out its core's actions in their order. The comments name the
 * functions of replica/runtime that do the same in the product. */
#include <assert.h>

#include "proto/base/memory.h"
#include "tests/support/error_name.h"
#include "tests/support/zab_shell_internal.h"

void shell_init(struct shell *shell, const struct shell_network *network, uint32_t members, uint8_t founders)
{
    assert(members < SHELL_IDS);
    memset(shell, 0, sizeof *shell);
    shell->network = network;
    shell->members = members;
    shell->now_ms = 1000;
    logs_init(&shell->logs, founders);
    FOR_IDS (shell, id) {
        shell->nodes[id].id = id;
        shell->nodes[id].disk.number = 1;
    }
}

void shell_free(struct shell *shell)
{
    FOR_IDS (shell, id)
        zab_free(shell->nodes[id].zab);
    logs_free(&shell->logs);
}

/* --- the start and the end --- */

/* This is members_voters. Until a list is logged, a newcomer goes by its own command line. */
static struct zab_list voters_of(const struct shell *shell, const struct shell_node *node, uint32_t log)
{
    const struct logs_members *members = &shell->logs.at[log].content.members;
    const bool is_logged = shell->logs.at[log].list != 0;
    struct zab_list list = {0};
    FOR_IDS (shell, id) {
        if (!(members->voters & ID_BIT(id)) && (is_logged || id != node->id))
            continue;
        const bool takes_any_disk = !is_logged || members->disks[id] == ANY_DISK;
        list.voters[list.count++] = (struct zab_voter){id, takes_any_disk ? 0 : members->disks[id]};
    }
    return list;
}

/* Describes the entries after `known`. The caller frees the result. */
static struct zab_run *read_runs(const struct logs *logs, uint32_t log, uint32_t known, size_t *count)
{
    const size_t room = logs_length(logs, log) + 1;
    struct zab_run *runs = mem_array(room, sizeof *runs);
    size_t first = room;
    for (; logs_length(logs, log) > logs_length(logs, known); log = logs->at[log].parent) {
        const uint64_t zxid = logs_zxid(logs, log);
        if (first == room || runs[first].epoch != ZXID_EPOCH(zxid))
            runs[--first] = (struct zab_run){.epoch = ZXID_EPOCH(zxid), .last = ZXID_COUNTER(zxid)};
        runs[first].first = ZXID_COUNTER(zxid);
    }
    *count = room - first;
    return memmove(runs, runs + first, *count * sizeof *runs);
}

/* This is start_zab. The last list in the log may be uncommitted, so the core gets the list before it too. */
void shell_start(struct shell *shell, struct shell_node *node, uint32_t known, uint64_t seed)
{
    const struct logs *logs = &shell->logs;
    const struct shell_disk *disk = &node->disk;
    const uint32_t list = logs->at[disk->log].list;
    const uint32_t pending = logs_length(logs, list) > logs_length(logs, disk->snapshot) ? list : 0;
    const uint32_t settled = pending != 0 ? logs->at[pending].parent : disk->log;
    struct zab_options options = {.id = node->id,
                                  .tag = disk->number,
                                  .list = voters_of(shell, node, settled),
                                  .list_zxid = logs_zxid(logs, logs->at[settled].change),
                                  .next = voters_of(shell, node, disk->log),
                                  .next_zxid = logs_zxid(logs, pending),
                                  .epochs = disk->epochs,
                                  .base = logs_zxid(logs, disk->snapshot),
                                  .purged = logs_zxid(logs, disk->purged),
                                  .restored = disk->restored,
                                  .least_to_lead = disk->least_to_lead,
                                  .joins = shell->joins && !disk->epochs.voter,
                                  .seed = seed,
                                  .counter_last = shell->counter_last,
                                  .timing.silence_ms = shell->silence_ms};
    struct zab_run *runs = read_runs(logs, disk->log, known, &options.run_count);
    options.runs = runs;
    assert(node->zab == NULL && disk->durable == disk->log);
    node->zab = zab_new(&options, shell->now_ms);
    free(runs);
    memset(&node->memory, 0, sizeof node->memory);
    node->memory.applied = disk->snapshot;
    node->memory.loaded = disk->log;
    shell_stall(node, node->stalls);
}

void shell_power_off(struct shell *shell, struct shell_node *node, uint32_t kept)
{
    shell->counts[COUNT_CRASHES]++;
    zab_free(node->zab);
    node->zab = NULL;
    node->disk.log = node->disk.durable = kept;
    node->unnamed = 0;
    node->trap = 0;
    node->trap_count = 0;
    node->queued.kind = 0;
}

void shell_replace_disk(struct shell_node *node)
{
    const uint32_t number = node->disk.number + 1, lost = node->disk.durable;
    assert(node->zab == NULL && number < ANY_DISK);
    memset(&node->disk, 0, sizeof node->disk);
    node->disk.number = number;
    node->disk.lost = lost;
}

/* --- the actions --- */

/* This is pipeline_append with members_appended. */
void shell_append(struct shell *shell, struct shell_node *node, struct logs_content content)
{
    shell_check_append(shell, node, content.zxid);
    node->disk.log = logs_append(&shell->logs, node->disk.log, content);
    if (content.kind != ENTRY_LIST)
        return;
    const struct zab_list list = voters_of(shell, node, node->disk.log);
    zab_set_list(node->zab, content.zxid, &list);
}

static void append_received(struct shell *shell, struct shell_node *node, uint32_t skip)
{
    const uint32_t log = node->in_hand->log, length = logs_length(&shell->logs, log);
    for (uint32_t left = node->in_hand->message.count - skip; left > 0; left--)
        shell_append(shell, node, shell->logs.at[logs_first(&shell->logs, log, length - left + 1)].content);
}

/* The state is loaded again if the log has lost entries that the state has. */
static void cut_log(struct shell *shell, struct shell_node *node, uint32_t log)
{
    struct shell_memory *memory = &node->memory;
    node->disk.log = node->disk.durable = log;
    memory->applied = logs_common(&shell->logs, memory->applied, log);
    memory->loaded = logs_common(&shell->logs, memory->loaded, log);
}

static void truncate_log(struct shell *shell, struct shell_node *node, uint64_t zxid)
{
    const uint32_t log = logs_up_to(&shell->logs, node->disk.log, zxid);
    shell->counts[COUNT_TRUNCATIONS]++;
    shell_check_truncation(shell, node, log);
    cut_log(shell, node, log);
}

static void apply(struct shell *shell, struct shell_node *node, uint32_t log)
{
    shell_check_apply(shell, node, log);
    node->memory.applied = log;
}

static void abort_install(struct shell_node *node)
{
    memset(&node->memory.install, 0, sizeof node->memory.install);
}

static void end_feed(struct shell_node *node, uint32_t peer)
{
    memset(&node->memory.feeds[peer], 0, sizeof node->memory.feeds[peer]);
}

/* This is peers_lose. */
static void forget_link(struct shell_node *node, uint32_t peer)
{
    end_feed(node, peer);
    node->memory.peer_disks[peer] = NO_DISK;
    if (node->memory.install.peer == peer)
        abort_install(node);
}

static void drop_link(struct shell *shell, struct shell_node *node, uint32_t peer)
{
    forget_link(node, peer);
    shell->network->drop(shell, node->id, peer);
}

/* This is ensemble_drop: the runtime resets a link for a reason of its own. */
static void drop_link_and_tell(struct shell *shell, struct shell_node *node, uint32_t peer)
{
    drop_link(shell, node, peer);
    node->queued = (struct zab_event){.kind = ZAB_LINK_DOWN, .peer = peer};
}

/* This is install_snapshot with members_loaded. */
static void install_snapshot(struct shell *shell, struct shell_node *node)
{
    const uint32_t log = node->memory.install.received;
    const uint64_t zxid = logs_zxid(&shell->logs, log);
    if (zxid != node->memory.install.zxid) {
        drop_link_and_tell(shell, node, node->memory.install.peer);
        return;
    }
    shell->counts[COUNT_SNAPSHOTS]++;
    shell_note(shell, node->id, "has a snapshot of %s", shell_zxid_text(zxid));
    shell_check_snapshot(shell, node, log);
    abort_install(node);
    node->disk.log = node->disk.durable = node->disk.snapshot = node->disk.purged = node->memory.loaded = log;
    apply(shell, node, log);
    const struct zab_list list = voters_of(shell, node, log);
    zab_load_list(node->zab, logs_zxid(&shell->logs, shell->logs.at[log].change), &list);
    node->queued = (struct zab_event){.kind = ZAB_SNAPSHOT_DONE, .zxid = zxid};
}

static void take_role(struct shell *shell, struct shell_node *node, const struct zab_action *action)
{
    shell_check_role(shell, node, action);
    memset(node->memory.queries, 0, sizeof node->memory.queries);
    if (action->role == ZAB_LOOKING)
        abort_install(node);
}

static void carry_out(struct shell *shell, struct shell_node *node, const struct zab_action *action)
{
    switch (action->kind) {
    case ZAB_SET_EPOCHS: /* The search hashes the bytes of a disk, so the padding must stay. */
        node->disk.epochs.accepted = action->epochs.accepted;
        node->disk.epochs.current = action->epochs.current;
        node->disk.epochs.voter = action->epochs.voter;
        break;
    case ZAB_TRUNCATE:
        truncate_log(shell, node, action->zxid);
        break;
    case ZAB_APPEND:
        append_received(shell, node, action->skip);
        break;
    case ZAB_EXPECT_SNAPSHOT:
        abort_install(node);
        node->memory.install.peer = action->peer;
        node->memory.install.zxid = action->zxid;
        break;
    case ZAB_INSTALL_SNAPSHOT:
        install_snapshot(shell, node);
        break;
    case ZAB_SEND:
        shell->network->send(shell, node->id, action->peer, &(struct shell_packet){.message = action->message});
        break;
    case ZAB_FEED:
        shell_begin_feed(shell, node, action);
        break;
    case ZAB_UNFEED:
        end_feed(node, action->peer);
        break;
    case ZAB_DROP:
        drop_link(shell, node, action->peer);
        break;
    case ZAB_COMMITTED:
        apply(shell, node, logs_up_to(&shell->logs, node->disk.log, action->zxid));
        break;
    case ZAB_ROLE:
        take_role(shell, node, action);
        break;
    case ZAB_BARRIER_DONE:
        shell_barrier_done(shell, node, action);
        break;
    case ZAB_FOLLOWER_NEW:
        node->unnamed |= (uint8_t)ID_BIT(action->peer);
        break;
    case ZAB_FATAL:
        shell_wrong(shell, "Fatal: %u ends: %s", node->id, error_name(action->code));
        break;
    }
}

static bool springs_trap(struct shell_node *node, const struct zab_action *action)
{
    if (node->trap_count > 0 && --node->trap_count == 0)
        return true;
    return node->trap == action->kind;
}

void shell_carry_out(struct shell *shell, struct shell_node *node, struct zab_update *update)
{
    for (size_t i = 0; i < update->count && node->zab != NULL; i++) {
        if (springs_trap(node, &update->list[i])) {
            shell->network->crash(shell, node->id);
            break;
        }
        shell_note_action(shell, node, &update->list[i]);
        carry_out(shell, node, &update->list[i]);
    }
    zab_update_free(update);
}

/* --- the events --- */

void shell_step(struct shell *shell, struct shell_node *node, struct zab_event event)
{
    while (node->zab != NULL && event.kind != 0) {
        struct zab_update update = {0};
        event.now_ms = shell->now_ms;
        zab_step(node->zab, &event, &update);
        shell_carry_out(shell, node, &update);
        event = node->queued;
        node->queued.kind = 0;
    }
    if (node->zab == NULL)
        return;
    shell_answer_queries(shell, node);
    shell_check_list(shell, node);
}

/* This is on_snapshot. */
static void receive_snapshot(struct shell *shell, struct shell_node *node, uint32_t from,
                             const struct shell_packet *packet)
{
    if (node->memory.install.peer != from)
        return;
    shell_step(shell, node, (struct zab_event){.kind = ZAB_HEARD, .peer = from});
    if (packet->kind == PACKET_CHUNK)
        return;
    node->memory.install.received = packet->log;
    shell_step(shell, node,
               (struct zab_event){.kind = ZAB_SNAPSHOT_RECEIVED, .peer = from, .zxid = node->memory.install.zxid});
}

void shell_receive(struct shell *shell, struct shell_node *node, uint32_t from, const struct shell_packet *packet)
{
    switch (packet->kind) {
    case PACKET_ZAB:
        node->in_hand = packet;
        shell_step(shell, node, (struct zab_event){.kind = ZAB_RECEIVE, .peer = from, .message = &packet->message});
        node->in_hand = NULL;
        break;
    case PACKET_CHUNK:
    case PACKET_SNAPSHOT_END:
        receive_snapshot(shell, node, from, packet);
        break;
    case PACKET_QUESTION:
        shell_query(shell, node, from, packet->log);
        break;
    case PACKET_LINK_UP:
        forget_link(node, from);
        node->memory.peer_disks[from] = (uint8_t)packet->log;
        shell_step(shell, node, (struct zab_event){.kind = ZAB_LINK_UP, .peer = from, .token = packet->log});
        break;
    case PACKET_LINK_DOWN:
        forget_link(node, from);
        shell_step(shell, node, (struct zab_event){.kind = ZAB_LINK_DOWN, .peer = from});
        break;
    }
}

/* --- the disk --- */

void shell_synced(struct shell *shell, struct shell_node *node, uint32_t log, bool commits_early)
{
    node->disk.durable = log;
    shell_step(
        shell, node,
        (struct zab_event){.kind = ZAB_DURABLE, .zxid = logs_zxid(&shell->logs, log), .commits_early = commits_early});
}

void shell_stall(struct shell_node *node, bool stalls)
{
    enum { STALL_MS = 2000 };
    const struct zab_progress stalled = {.sync_ms = STALL_MS, .syncing_ms = STALL_MS, .tolerates_stall = true};
    node->stalls = stalls;
    zab_set_progress(node->zab, stalls ? &stalled : &(struct zab_progress){0});
}

/* This is pipeline_disk_full. */
void shell_fill_disk(struct shell *shell, struct shell_node *node)
{
    shell->counts[COUNT_WITHDRAWALS]++;
    node->memory.is_full = true;
    cut_log(shell, node, node->disk.durable);
    shell_step(shell, node, (struct zab_event){.kind = ZAB_WITHDRAWN, .zxid = logs_zxid(&shell->logs, node->disk.log)});
}

void shell_free_disk(struct shell *shell, struct shell_node *node)
{
    node->memory.is_full = false;
    shell_step(shell, node, (struct zab_event){.kind = ZAB_SPACE});
}

/* checkpoint.c writes no snapshot while the state is ahead of the disk. */
bool shell_can_snapshot(const struct shell *shell, const struct shell_node *node)
{
    const uint32_t applied = logs_length(&shell->logs, node->memory.applied);
    return applied > logs_length(&shell->logs, node->disk.snapshot) &&
           applied <= logs_length(&shell->logs, node->disk.durable);
}

void shell_snapshot(struct shell *shell, struct shell_node *node, uint32_t purged)
{
    node->disk.snapshot = node->memory.applied;
    node->disk.purged = purged;
    shell_step(shell, node, (struct zab_event){.kind = ZAB_PURGED, .zxid = logs_zxid(&shell->logs, purged)});
    FOR_IDS (shell, peer) { /* This is sink_missing. */
        const bool reads_log = node->zab != NULL && node->memory.feeds[peer].state == FEED_ENTRIES;
        if (!reads_log || logs_begins_with(&shell->logs, node->memory.feeds[peer].sent, purged))
            continue;
        drop_link(shell, node, peer);
        shell_step(shell, node, (struct zab_event){.kind = ZAB_LINK_DOWN, .peer = peer});
    }
}
