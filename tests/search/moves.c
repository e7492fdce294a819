#include "tests/search/moves.h"

#include <assert.h>
#include <string.h>

#include "replica/zab/internal.h"

static const struct shell_node *node_of(const struct world *world, uint32_t id)
{
    return &world->shell.nodes[id];
}

static uint32_t unsynced_entries(const struct world *world, uint32_t id)
{
    const struct shell_disk *disk = &node_of(world, id)->disk;
    return logs_length(&world->shell.logs, disk->log) - logs_length(&world->shell.logs, disk->durable);
}

/* --- the disk --- */

static bool has_unsynced(const struct world *world, struct move move)
{
    const struct shell_node *node = node_of(world, move.id);
    return unsynced_entries(world, move.id) > 0 ||
           logs_zxid(&world->shell.logs, node->disk.log) > zab_durable(node->zab);
}

static void sync_all(struct world *world, struct move move)
{
    struct shell_node *node = &world->shell.nodes[move.id];
    shell_synced(&world->shell, node, node->disk.log, true);
}

static bool has_several_unsynced(const struct world *world, struct move move)
{
    return unsynced_entries(world, move.id) > 1;
}

static void sync_one(struct world *world, struct move move)
{
    struct shell_node *node = &world->shell.nodes[move.id];
    const struct logs *logs = &world->shell.logs;
    shell_synced(&world->shell, node, logs_first(logs, node->disk.log, logs_length(logs, node->disk.durable) + 1),
                 true);
}

/* A replica does nothing while its disk is full, so a longer time gives no other schedule. */
static void fill_disk(struct world *world, struct move move)
{
    shell_fill_disk(&world->shell, &world->shell.nodes[move.id]);
    shell_free_disk(&world->shell, &world->shell.nodes[move.id]);
}

static bool can_snapshot(const struct world *world, struct move move)
{
    return shell_can_snapshot(&world->shell, node_of(world, move.id));
}

static void snapshot(struct world *world, struct move move)
{
    struct shell_node *node = &world->shell.nodes[move.id];
    shell_snapshot(&world->shell, node, node->memory.applied);
}

static bool always(const struct world *world, struct move move)
{
    (void)world;
    (void)move;
    return true;
}

/* The replica starts again at once. A replica that stays off is like one to which no later move delivers anything. */
static void crash(struct world *world, struct move move)
{
    world_power_off(world, move.id);
    world_start(world, move.id);
}

static void lose_disk(struct world *world, struct move move)
{
    world_power_off(world, move.id);
    shell_replace_disk(&world->shell.nodes[move.id]);
    world_start(world, move.id);
}

/* --- proposals --- */

static bool leads(const struct world *world, struct move move)
{
    return shell_leads(node_of(world, move.id));
}

static void write_entry(struct world *world, struct move move)
{
    shell_propose(&world->shell, &world->shell.nodes[move.id], (struct logs_content){.text = "write"});
}

static bool can_change(const struct world *world, struct move move)
{
    return leads(world, move) && zab_list_settled(node_of(world, move.id)->zab);
}

static struct logs_content same_list(const struct world *world, uint32_t id)
{
    const struct logs_members *members = &world->shell.logs.at[node_of(world, id)->disk.log].content.members;
    return (struct logs_content){.kind = ENTRY_LIST, .text = "voters", .members = *members};
}

/* pactd changes one voter at a time, which is a special case of this move. */
static void change_voters(struct world *world, struct move move)
{
    const char *const *changes = world->bounds->changes;
    const size_t total = changes[1] != NULL ? 2 : 1;
    struct logs_content list = same_list(world, move.id);
    list.members.voters = set_of(changes[total - world->state.budget[CHANGES]]);
    shell_propose(&world->shell, &world->shell.nodes[move.id], list);
}

static bool can_confirm(const struct world *world, struct move move)
{
    const struct logs_entry *last = &world->shell.logs.at[node_of(world, move.id)->disk.log];
    return can_change(world, move) && last->list == last->change && logs_length(&world->shell.logs, last->list) > 1;
}

/* This is members_confirm: the same list once more says that the change is committed. */
static void confirm_voters(struct world *world, struct move move)
{
    shell_propose(&world->shell, &world->shell.nodes[move.id], same_list(world, move.id));
}

static bool can_name(const struct world *world, struct move move)
{
    return shell_can_name(&world->shell, node_of(world, move.id), move.peer);
}

static void name_disk(struct world *world, struct move move)
{
    shell_name(&world->shell, &world->shell.nodes[move.id], move.peer);
}

static bool sees_own_name(const struct world *world, struct move move)
{
    return shell_sees_own_name(&world->shell, node_of(world, move.id));
}

static void take_vote(struct world *world, struct move move)
{
    shell_take_vote(&world->shell, &world->shell.nodes[move.id]);
}

static bool serves(const struct world *world, struct move move)
{
    return zab_phase(node_of(world, move.id)->zab) == ZAB_BROADCAST;
}

static void ask(struct world *world, struct move move)
{
    shell_ask(&world->shell, &world->shell.nodes[move.id]);
}

/* --- links --- */

static bool has_packet(const struct world *world, struct move move)
{
    return world_first_packet(world, move.peer, move.id) >= 0;
}

static void receive(struct world *world, struct move move)
{
    world_deliver(world, world_first_packet(world, move.peer, move.id));
}

static bool has_overtaking_packet(const struct world *world, struct move move)
{
    return world_overtaking_packet(world, move.peer, move.id) >= 0;
}

static void receive_overtaking(struct world *world, struct move move)
{
    world_deliver(world, world_overtaking_packet(world, move.peer, move.id));
}

static bool carries_term(const struct world *world, struct move move)
{
    return world_is_linked(world, move.id, move.peer) && (zab_leader(node_of(world, move.id)->zab) == move.peer ||
                                                          zab_leader(node_of(world, move.peer)->zab) == move.id);
}

static void reset_link(struct world *world, struct move move)
{
    world_unlink(world, move.id, move.peer);
    shell_receive(&world->shell, &world->shell.nodes[move.id], move.peer,
                  &(struct shell_packet){.kind = PACKET_LINK_DOWN});
}

static bool can_learn_list(const struct world *world, struct move move)
{
    const uint64_t pending = node_of(world, move.id)->zab->next_zxid;
    return pending != 0 && pending == node_of(world, move.peer)->zab->now_zxid &&
           world_is_linked(world, move.id, move.peer);
}

/* Each vote names the last list that its sender knows to be committed. A COMMIT of no term has only that effect. */
static void learn_list(struct world *world, struct move move)
{
    const struct zab *peer = node_of(world, move.peer)->zab;
    const struct shell_packet packet = {
        .message = {.kind = ZAB_COMMIT, .voter = zab_voter(peer), .last = peer->now_zxid}};
    shell_receive(&world->shell, &world->shell.nodes[move.id], move.peer, &packet);
}

/* --- work without a choice --- */

static bool is_for_leader(const struct shell_packet *packet)
{
    const enum zab_message_kind kind = packet->message.kind;
    return packet->kind == PACKET_QUESTION || kind == ZAB_FOLLOWER_INFO || kind == ZAB_ACK_EPOCH ||
           kind == ZAB_ACK_NEW_LEADER || kind == ZAB_ACK || kind == ZAB_PONG;
}

/* Returns whether the packet belongs to a term that its receiver has left. Such a packet makes a difference only if it
 * is part of a snapshot, or if it settles a list. So all others arrive at once, which saves most states. */
static bool is_stale(const struct world *world, const struct world_packet *packet)
{
    const struct zab *receiver = node_of(world, packet->to)->zab;
    const struct shell_packet *content = &packet->content;
    if (content->kind != PACKET_ZAB && content->kind != PACKET_QUESTION)
        return false;
    if (content->message.sync == ZAB_SNAP || (receiver->next_zxid != 0 && content->message.kind != ZAB_ENTRIES &&
                                              content->message.last == receiver->next_zxid))
        return false;
    return receiver->leader != (is_for_leader(content) ? packet->to : packet->from);
}

static bool deliver_stale(struct world *world)
{
    for (size_t i = 0; i < world->packet_count && !world->bounds->delays_stale; i++) {
        const struct world_packet *packet = &world->packets[i];
        if (is_stale(world, packet) && world_first_packet(world, packet->from, packet->to) == (int)i) {
            world_deliver(world, (int)i);
            return true;
        }
    }
    return false;
}

/* A leader sends each entry at once, in a message of its own. The link can delay that message for any time. */
static void do_forced_work(struct world *world)
{
    struct shell *shell = &world->shell;
    const unsigned prompt = set_of(world->bounds->prompt);
    do {
        FOR_IDS (shell, id) {
            const struct move own = {.id = (uint8_t)id};
            if ((prompt & ID_BIT(id)) && has_unsynced(world, own))
                sync_all(world, own);
            FOR_IDS (shell, peer)
                while (shell_can_feed(&shell->nodes[id], peer))
                    shell_feed(shell, &shell->nodes[id], peer, 1);
        }
    } while (deliver_stale(world));
}

/* --- timeouts and elections --- */

/* Makes a call that the core makes at a timeout, or at the end of an election. */
static void call_core(struct world *world, struct move move, void (*call)(struct zab *zab, uint32_t peer))
{
    struct shell_node *node = &world->shell.nodes[move.id];
    struct zab_update update = {0};
    node->zab->out = &update;
    call(node->zab, move.peer);
    node->zab->out = NULL;
    shell_carry_out(&world->shell, node, &update);
    /* A sign of life from nobody changes nothing, but runs the work and the assertions at the end of a step. */
    shell_step(&world->shell, node, (struct zab_event){.kind = ZAB_HEARD});
}

static void call_leave(struct zab *zab, uint32_t peer)
{
    (void)peer;
    if (zab->role == ZAB_LEADING)
        leader_step_down(zab);
    else if (zab->role == ZAB_FOLLOWING)
        follower_leave(zab);
}

static void call_start(struct zab *zab, uint32_t peer)
{
    struct peer *leader = peer_of(zab, peer);
    if (zab->role == ZAB_LOOKING && peer == 0)
        leader_start(zab);
    else if (zab->role == ZAB_LOOKING && leader != NULL && leader->linked)
        follower_start(zab, leader);
}

static void call_ping(struct zab *zab, uint32_t peer)
{
    (void)peer;
    broadcast_ping(zab);
}

static void ping(struct world *world, struct move move)
{
    call_core(world, move, call_ping);
}

static bool may_stand(const struct world *world, struct move move)
{
    const struct zab *zab = node_of(world, move.id)->zab;
    const char *candidates = world->bounds->candidates;
    return zab_listed(zab) && zab_voter(zab) && (candidates == NULL || (set_of(candidates) & ID_BIT(move.id)));
}

static void stand(struct world *world, struct move move)
{
    call_core(world, move, call_leave);
    call_core(world, move, call_start);
}

static bool can_follow(const struct world *world, struct move move)
{
    const struct zab *zab = node_of(world, move.id)->zab, *leader = node_of(world, move.peer)->zab;
    const bool follows_already = zab->leader == move.peer && (zab->term == 0 || zab->term == leader->term);
    return leader->role == ZAB_LEADING && !follows_already;
}

static void deliver_all(struct world *world, uint32_t from, uint32_t to)
{
    for (int index; (index = world_first_packet(world, from, to)) >= 0;)
        world_deliver(world, index);
}

/* The new link and FOLLOWER_INFO take no time. A later move stands for a delay of them. */
static void follow(struct world *world, struct move move)
{
    call_core(world, move, call_leave);
    if (!world_is_linked(world, move.id, move.peer)) {
        world_link(world, move.id, move.peer);
        deliver_all(world, move.peer, move.id);
    }
    deliver_all(world, move.id, move.peer);
    do_forced_work(world);
    call_core(world, move, call_start);
    deliver_all(world, move.id, move.peer);
}

/* --- the table --- */

enum { ALONE, WITH_PEER };

static const struct kind {
    const char *name;
    int concerns;
    enum budget budget;
    bool (*is_possible)(const struct world *world, struct move move);
    void (*make)(struct world *world, struct move move);
} kinds[] = {
    {"receive", WITH_PEER, FREE_OF_CHARGE, has_packet, receive},
    {"receive-ping", WITH_PEER, FREE_OF_CHARGE, has_overtaking_packet, receive_overtaking},
    {"learn-list", WITH_PEER, FREE_OF_CHARGE, can_learn_list, learn_list},
    {"sync", ALONE, FREE_OF_CHARGE, has_unsynced, sync_all},
    {"sync-one", ALONE, FREE_OF_CHARGE, has_several_unsynced, sync_one},
    {"name", WITH_PEER, FREE_OF_CHARGE, can_name, name_disk},
    {"take-vote", ALONE, FREE_OF_CHARGE, sees_own_name, take_vote},
    {"write", ALONE, WRITES, leads, write_entry},
    {"change", ALONE, CHANGES, can_change, change_voters},
    {"confirm", ALONE, CONFIRMATIONS, can_confirm, confirm_voters},
    {"snapshot", ALONE, SNAPSHOTS, can_snapshot, snapshot},
    {"ping", ALONE, PINGS, leads, ping},
    {"ask", ALONE, QUESTIONS, serves, ask},
    {"stand", ALONE, CANDIDACIES, may_stand, stand},
    {"follow", WITH_PEER, FOLLOWINGS, can_follow, follow},
    {"crash", ALONE, CRASHES, always, crash},
    {"lose-disk", ALONE, LOST_DISKS, always, lose_disk},
    {"fill-disk", ALONE, FULL_DISKS, has_unsynced, fill_disk},
    {"reset", WITH_PEER, RESETS, carries_term, reset_link},
};
enum { KINDS = sizeof kinds / sizeof *kinds };

static bool is_in_budget(const struct world *world, const struct kind *kind)
{
    return kind->budget == FREE_OF_CHARGE || world->state.budget[kind->budget] > 0;
}

bool move_is_possible(const struct world *world, struct move move)
{
    const struct kind *kind = &kinds[move.kind];
    const uint32_t members = world->shell.members;
    if (move.id == 0 || move.id > members || move.peer > members || move.peer == move.id)
        return false;
    return (kind->concerns == WITH_PEER) == (move.peer != 0) && is_in_budget(world, kind) &&
           kind->is_possible(world, move);
}

size_t moves_list(const struct world *world, struct move list[MOVES_MOST])
{
    const uint8_t members = (uint8_t)world->shell.members;
    size_t count = 0;
    for (struct move move = {0}; move.kind < KINDS; move.kind++) {
        const uint8_t last_peer = kinds[move.kind].concerns == WITH_PEER ? members : 0;
        if (!is_in_budget(world, &kinds[move.kind]))
            continue;
        for (move.id = 1; move.id <= members; move.id++)
            for (move.peer = 0; move.peer <= last_peer; move.peer++) {
                assert(count < MOVES_MOST);
                if (move_is_possible(world, move))
                    list[count++] = move;
            }
    }
    return count;
}

void move_make(struct world *world, struct move move)
{
    const struct kind *kind = &kinds[move.kind];
    kind->make(world, move);
    if (kind->budget != FREE_OF_CHARGE)
        world->state.budget[kind->budget]--;
    do_forced_work(world);
}

static void deliver_everything(struct world *world)
{
    for (do_forced_work(world); world->packet_count > 0; do_forced_work(world))
        world_deliver(world, 0);
}

void moves_begin(struct world *world)
{
    FOR_IDS (&world->shell, a)
        for (uint32_t b = 1; b < a; b++)
            world_link(world, a, b);
    deliver_everything(world);
    stand(world, (struct move){.id = 1});
    FOR_IDS (&world->shell, id)
        if (id != 1 && !(set_of(world->bounds->away) & ID_BIT(id)))
            follow(world, (struct move){.id = (uint8_t)id, .peer = 1});
    deliver_everything(world);
    assert(shell_leads(node_of(world, 1)));
}

/* --- text --- */

void move_write(struct move move, char text[MOVE_TEXT_BYTES])
{
    if (move.peer != 0)
        snprintf(text, MOVE_TEXT_BYTES, "%s:%u,%u", kinds[move.kind].name, move.id, move.peer);
    else
        snprintf(text, MOVE_TEXT_BYTES, "%s:%u", kinds[move.kind].name, move.id);
}

bool move_read(const char *text, struct move *move)
{
    char written[MOVE_TEXT_BYTES];
    for (move->kind = 0; move->kind < KINDS; move->kind++)
        for (move->id = 1; move->id < SHELL_IDS; move->id++)
            for (move->peer = 0; move->peer < SHELL_IDS; move->peer++) {
                move_write(*move, written);
                if (strcmp(text, written) == 0)
                    return true;
            }
    return false;
}
