/* zab_tale.c - see zab_tale.h: time, and what the test does. */
#include "tests/support/zab_tale.h"

#include "proto/base/memory.h"

enum { BATCH = 4, CHUNKS = 3 }; /* entries in one message, and chunks in one snapshot */

uint64_t tale_draw(struct tale *tale, uint64_t below)
{
    uint64_t z = tale->random += 0x9e3779b97f4a7c15ull;
    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ z >> 27) * 0x94d049bb133111ebull;
    return (z ^ z >> 31) % below;
}

/* Draws a beginning of `longest` that is at least as long as `shortest`. */
static uint32_t draw_log(struct tale *tale, uint32_t shortest, uint32_t longest)
{
    const struct logs *logs = &tale->shell.logs;
    const uint32_t least = logs_length(logs, shortest);
    return logs_first(logs, longest, least + (uint32_t)tale_draw(tale, logs_length(logs, longest) - least + 1));
}

static void on_send(struct shell *shell, uint32_t from, uint32_t to, const struct shell_packet *packet)
{
    tale_send(CONTAINER_OF(shell, struct tale, shell), from, to, packet);
}

static void on_drop(struct shell *shell, uint32_t from, uint32_t peer)
{
    tale_drop(CONTAINER_OF(shell, struct tale, shell), from, peer);
}

static void on_crash(struct shell *shell, uint32_t id)
{
    tale_power(CONTAINER_OF(shell, struct tale, shell), id);
}

/* Returns the set of the ids from 1 to `count`. */
static uint8_t first_ids(uint32_t count)
{
    return (uint8_t)(ID_BIT(count + 1) - ID_BIT(1));
}

struct tale *tale_new(uint32_t members, uint64_t seed)
{
    static const struct shell_network network = {.send = on_send, .drop = on_drop, .crash = on_crash};
    struct tale *tale = mem_new(sizeof *tale);
    shell_init(&tale->shell, &network, members, first_ids(members));
    tale->random = seed;
    FOR_IDS (&tale->shell, id)
        tale->hosts[id].sync_ms = 1;
    return tale;
}

void tale_free(struct tale *tale)
{
    FOR_IDS (&tale->shell, a)
        FOR_IDS (&tale->shell, b)
            tale_pipe_clear(&tale->pipes[a][b]);
    shell_free(&tale->shell);
    free(tale);
}

/* --- the work that follows an event --- */

static void feed(struct tale *tale, struct shell_node *node, uint32_t peer)
{
    const enum feed_state state = node->memory.feeds[peer].state;
    uint32_t *sent = &node->memory.feeds[peer].sent;
    for (int i = 0; state == FEED_SNAPSHOT_BEGUN && i < CHUNKS; i++)
        tale_send(tale, node->id, peer, &(struct shell_packet){.kind = PACKET_CHUNK});
    const struct logs *logs = &tale->shell.logs;
    const bool has_last_sent = logs_length(logs, *sent) > logs_length(logs, node->disk.purged);
    if (state == FEED_ENTRIES && has_last_sent && !tale->fixed && tale_draw(tale, 40) == 0)
        *sent = logs->at[*sent].parent; /* A follower must tolerate an entry that comes twice. */
    shell_feed(&tale->shell, node, peer, BATCH);
}

/* A truncation or a snapshot ends the sync that is under way. */
static void begin_sync(struct tale *tale, const struct shell_node *node)
{
    struct tale_host *host = &tale->hosts[node->id];
    const struct logs *logs = &tale->shell.logs;
    if (host->sync_ends_ms != 0 && logs_begins_with(logs, node->disk.log, host->syncing) &&
        !logs_begins_with(logs, node->disk.durable, host->syncing))
        return;
    host->sync_ends_ms = 0;
    if (node->disk.durable == node->disk.log)
        return;
    host->sync_ends_ms =
        tale->shell.now_ms + host->sync_ms + (tale->fixed ? 0 : tale_draw(tale, 2 * host->sync_ms + 1));
    host->syncing = node->disk.log;
}

static void follow_up(struct tale *tale, uint32_t id)
{
    struct shell *shell = &tale->shell;
    struct shell_node *node = &shell->nodes[id];
    FOR_IDS (shell, peer)
        if ((node->unnamed & ID_BIT(peer)) && shell_can_name(shell, node, peer))
            shell_name(shell, node, peer);
    node->unnamed = 0;
    if (shell_sees_own_name(shell, node))
        shell_take_vote(shell, node);
    FOR_IDS (shell, peer)
        while (shell_can_feed(node, peer))
            feed(tale, node, peer);
    begin_sync(tale, node);
}

void tale_deliver(struct tale *tale, uint32_t from, uint32_t to, const struct shell_packet *packet)
{
    shell_receive(&tale->shell, &tale->shell.nodes[to], from, packet);
    follow_up(tale, to);
}

/* --- what the test does --- */

void tale_start(struct tale *tale, uint32_t id)
{
    struct shell_node *node = &tale->shell.nodes[id];
    const bool reads_whole_log = tale->fixed || tale_draw(tale, 2) == 0;
    shell_start(&tale->shell, node, reads_whole_log ? node->disk.purged : node->disk.snapshot, tale->random + id);
    FOR_IDS (&tale->shell, other)
        if (other != id)
            tale_link_open(tale, id, other);
}

void tale_power(struct tale *tale, uint32_t id)
{
    struct shell_node *node = &tale->shell.nodes[id];
    const struct shell_disk *disk = &node->disk;
    if (node->zab == NULL)
        return;
    shell_power_off(&tale->shell, node, tale->fixed ? disk->durable : draw_log(tale, disk->durable, disk->log));
    tale->hosts[id].frozen = false;
    tale->hosts[id].sync_ends_ms = 0;
    tale_unlink_all(tale, id);
    shell_note(&tale->shell, id, "off");
}

void tale_wipe(struct tale *tale, uint32_t id)
{
    tale_power(tale, id);
    shell_replace_disk(&tale->shell.nodes[id]);
}

void tale_found(struct tale *tale, uint32_t id, uint64_t zxid)
{
    struct shell_disk *disk = &tale->shell.nodes[id].disk;
    disk->log = logs_append(&tale->shell.logs, disk->log, (struct logs_content){.zxid = zxid, .text = "old"});
    disk->durable = disk->log;
}

static int propose(struct tale *tale, uint32_t id, struct logs_content content)
{
    const int code = shell_propose(&tale->shell, &tale->shell.nodes[id], content);
    follow_up(tale, id);
    return code;
}

int tale_propose(struct tale *tale, uint32_t id, const char *text)
{
    struct logs_content content = {.kind = ENTRY_WRITE};
    snprintf(content.text, sizeof content.text, "%s", text);
    return propose(tale, id, content);
}

int tale_propose_voters(struct tale *tale, uint32_t id, uint32_t voters)
{
    struct logs_content content = {.kind = ENTRY_LIST, .text = "voters", .members.voters = first_ids(voters)};
    memset(content.members.disks, ANY_DISK, sizeof content.members.disks);
    return propose(tale, id, content);
}

void tale_barrier(struct tale *tale, uint32_t id)
{
    shell_ask(&tale->shell, &tale->shell.nodes[id]);
}

void tale_purge(struct tale *tale, uint32_t id)
{
    struct shell_node *node = &tale->shell.nodes[id];
    const uint32_t applied = node->memory.applied;
    if (!shell_can_snapshot(&tale->shell, node))
        return;
    shell_snapshot(&tale->shell, node, tale->fixed ? applied : draw_log(tale, node->disk.purged, applied));
    follow_up(tale, id);
}

void tale_full(struct tale *tale, uint32_t id, bool full)
{
    tale->hosts[id].full = full;
    if (full)
        return;
    shell_free_disk(&tale->shell, &tale->shell.nodes[id]);
    follow_up(tale, id);
}

/* --- time --- */

enum what { NOTHING, LINK, PACKET, SYNC, TICK };

struct next {
    enum what what;
    uint64_t at_ms;
    uint32_t a, b;
};

static void consider(struct next *next, enum what what, uint64_t at_ms, uint32_t a, uint32_t b)
{
    if (next->what == NOTHING || at_ms < next->at_ms)
        *next = (struct next){.what = what, .at_ms = at_ms, .a = a, .b = b};
}

static bool runs(const struct tale *tale, uint32_t id)
{
    return tale->shell.nodes[id].zab != NULL && !tale->hosts[id].frozen;
}

/* Packets come before ticks of the same time: a replica hears what has arrived before it judges who is silent. */
static struct next find_next(struct tale *tale)
{
    struct next next = {0};
    FOR_IDS (&tale->shell, a)
        FOR_IDS (&tale->shell, b) {
            const struct tale_pipe *pipe = &tale->pipes[a][b];
            if (a < b && tale->links[a][b].up_ms != 0 && runs(tale, a) && runs(tale, b))
                consider(&next, LINK, tale->links[a][b].up_ms, a, b);
            if (pipe->first != NULL && !pipe->clogged && runs(tale, b))
                consider(&next, PACKET, pipe->first->due_ms, a, b);
        }
    FOR_IDS (&tale->shell, id) {
        if (!runs(tale, id))
            continue;
        const uint64_t deadline_ms = zab_deadline(tale->shell.nodes[id].zab);
        if (tale->hosts[id].sync_ends_ms != 0)
            consider(&next, SYNC, tale->hosts[id].sync_ends_ms, id, 0);
        if (deadline_ms != UINT64_MAX)
            consider(&next, TICK, deadline_ms, id, 0);
    }
    return next;
}

static void end_sync(struct tale *tale, uint32_t id)
{
    struct tale_host *host = &tale->hosts[id];
    host->sync_ends_ms = 0;
    if (host->full)
        shell_fill_disk(&tale->shell, &tale->shell.nodes[id]);
    else
        shell_synced(&tale->shell, &tale->shell.nodes[id], host->syncing, tale->commits_early);
    follow_up(tale, id);
}

bool tale_next(struct tale *tale, uint64_t until_ms)
{
    struct shell *shell = &tale->shell;
    struct next next = find_next(tale);
    if (next.what == NOTHING || next.at_ms > until_ms) {
        shell->now_ms = until_ms > shell->now_ms ? until_ms : shell->now_ms;
        return false;
    }
    if (next.at_ms > shell->now_ms)
        shell->now_ms = next.at_ms;
    if (next.what == LINK) {
        tale_link_up(tale, next.a, next.b);
    } else if (next.what == PACKET) {
        tale_receive(tale, next.a, next.b);
    } else if (next.what == SYNC) {
        end_sync(tale, next.a);
    } else {
        shell_step(shell, &shell->nodes[next.a], (struct zab_event){.kind = ZAB_TICK});
        follow_up(tale, next.a);
    }
    return true;
}

void tale_run(struct tale *tale, uint64_t ms)
{
    uint64_t until_ms = tale->shell.now_ms + ms;
    while (tale->shell.wrong[0] == '\0' && tale_next(tale, until_ms))
        ;
}

/* --- what there is --- */

uint32_t tale_leader(const struct tale *tale)
{
    uint32_t leader = 0, epoch = 0;
    FOR_IDS (&tale->shell, id) {
        const struct shell_node *node = &tale->shell.nodes[id];
        if (runs(tale, id) && shell_leads(node) && zab_epoch(node->zab) > epoch) {
            leader = id;
            epoch = zab_epoch(node->zab);
        }
    }
    return leader;
}

bool tale_settled(const struct tale *tale)
{
    const uint32_t leader = tale_leader(tale), applied = tale->shell.past.applied;
    if (leader == 0)
        return false;
    FOR_IDS (&tale->shell, id) {
        const struct shell_node *node = &tale->shell.nodes[id];
        if (!runs(tale, id))
            continue;
        if (zab_phase(node->zab) != ZAB_BROADCAST || zab_leader(node->zab) != leader)
            return false;
        if (node->memory.applied != applied || node->disk.log != applied || !zab_voter(node->zab))
            return false;
    }
    return true;
}
