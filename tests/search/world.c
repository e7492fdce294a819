#include "tests/search/world.h"

#include <assert.h>

#include "proto/base/memory.h"
#include "replica/zab/history.h"

uint8_t set_of(const char *ids)
{
    unsigned set = 0;
    for (; ids != NULL && *ids != '\0'; ids++)
        set |= ID_BIT(*ids - '0');
    return (uint8_t)set;
}

/* --- packets --- */

static void post(struct world *world, uint32_t from, uint32_t to, const struct shell_packet *packet)
{
    assert(world->packet_count < WORLD_PACKETS);
    world->packets[world->packet_count++] = (struct world_packet){from, to, *packet};
}

static void remove_packet(struct world *world, int index)
{
    struct world_packet *packet = &world->packets[index];
    memmove(packet, packet + 1, (--world->packet_count - (size_t)index) * sizeof *packet);
}

int world_first_packet(const struct world *world, uint32_t from, uint32_t to)
{
    for (size_t i = 0; i < world->packet_count; i++)
        if (world->packets[i].from == from && world->packets[i].to == to)
            return (int)i;
    return -1;
}

int world_overtaking_packet(const struct world *world, uint32_t from, uint32_t to)
{
    bool overtakes = false;
    for (size_t i = 0; i < world->packet_count; i++) {
        const struct shell_packet *packet = &world->packets[i].content;
        if (world->packets[i].from != from || world->packets[i].to != to)
            continue;
        if (packet->kind == PACKET_LINK_UP)
            return -1;
        if (packet->kind == PACKET_ZAB && (packet->message.kind == ZAB_PING || packet->message.kind == ZAB_PONG))
            return overtakes ? (int)i : -1;
        overtakes = true;
    }
    return -1;
}

void world_deliver(struct world *world, int index)
{
    const struct world_packet packet = world->packets[index];
    remove_packet(world, index);
    if (packet.content.kind == PACKET_LINK_UP && world_is_linked(world, packet.from, packet.to))
        world->state.sending[packet.to] |= (uint8_t)ID_BIT(packet.from);
    shell_receive(&world->shell, &world->shell.nodes[packet.to], packet.from, &packet.content);
}

/* --- links --- */

bool world_is_linked(const struct world *world, uint32_t a, uint32_t b)
{
    return (world->state.linked[a] & ID_BIT(b)) != 0;
}

static void lose_packets(struct world *world, uint32_t from, uint32_t to)
{
    for (int index; (index = world_first_packet(world, from, to)) >= 0;)
        remove_packet(world, index);
}

static void open_direction(struct world *world, uint32_t from, uint32_t to)
{
    lose_packets(world, from, to);
    world->state.linked[from] |= (uint8_t)ID_BIT(to);
    post(world, from, to, &(struct shell_packet){.kind = PACKET_LINK_UP, .log = world->shell.nodes[from].disk.number});
}

static void close_direction(struct world *world, uint32_t from, uint32_t to)
{
    world->state.linked[from] &= (uint8_t)~ID_BIT(to);
    world->state.sending[from] &= (uint8_t)~ID_BIT(to);
}

void world_link(struct world *world, uint32_t a, uint32_t b)
{
    open_direction(world, a, b);
    open_direction(world, b, a);
}

void world_unlink(struct world *world, uint32_t id, uint32_t peer)
{
    lose_packets(world, peer, id);
    if (world_is_linked(world, id, peer))
        post(world, id, peer, &(struct shell_packet){.kind = PACKET_LINK_DOWN});
    close_direction(world, id, peer);
    close_direction(world, peer, id);
}

static void on_send(struct shell *shell, uint32_t from, uint32_t to, const struct shell_packet *packet)
{
    struct world *world = CONTAINER_OF(shell, struct world, shell);
    const bool is_vote = packet->kind == PACKET_ZAB && packet->message.kind == ZAB_VOTE;
    if (!is_vote && (world->state.sending[from] & ID_BIT(to)))
        post(world, from, to, packet);
}

static void on_drop(struct shell *shell, uint32_t from, uint32_t peer)
{
    world_unlink(CONTAINER_OF(shell, struct world, shell), from, peer);
}

/* --- replicas --- */

void world_start(struct world *world, uint32_t id)
{
    struct shell_node *node = &world->shell.nodes[id];
    shell_start(&world->shell, node, node->disk.snapshot, id);
    shell_step(&world->shell, node, (struct zab_event){.kind = ZAB_TICK});
}

void world_power_off(struct world *world, uint32_t id)
{
    struct shell_node *node = &world->shell.nodes[id];
    shell_power_off(&world->shell, node, node->disk.durable);
    FOR_IDS (&world->shell, peer)
        if (peer != id)
            world_unlink(world, id, peer);
}

static void write_first_entry(struct shell *shell, uint8_t voters, bool is_list)
{
    struct logs_content list = {.zxid = ZXID(1, 1), .kind = ENTRY_LIST, .text = "voters", .members.voters = voters};
    FOR_IDS (shell, id)
        list.members.disks[id] = (uint8_t)shell->nodes[id].disk.number;
    const struct logs_content write = {.zxid = list.zxid, .text = "write"};
    shell->past.applied = logs_append(&shell->logs, 0, is_list ? list : write);
    FOR_IDS (shell, id) {
        struct shell_disk *disk = &shell->nodes[id].disk;
        disk->epochs.accepted = disk->epochs.current = 1;
        disk->epochs.voter = true;
        disk->log = disk->durable = disk->snapshot = disk->purged = shell->past.applied;
    }
}

struct world *world_new(const struct bounds *bounds)
{
    static const struct shell_network network = {.send = on_send, .drop = on_drop};
    struct world *world = mem_new(sizeof *world);
    struct shell *shell = &world->shell;
    const uint8_t voters = set_of(bounds->voters != NULL ? bounds->voters : "123");
    world->bounds = bounds;
    memcpy(world->state.budget, bounds->budget, sizeof bounds->budget);
    for (size_t i = 0; i < SEARCH_CHANGES && bounds->changes[i] != NULL; i++)
        world->state.budget[CHANGES]++;
    shell_init(shell, &network, bounds->members != 0 ? bounds->members : 3, voters);
    shell->joins = true;
    shell->silence_ms = ZAB_SILENCE_MS;
    shell->counter_last = bounds->counter_last;
    write_first_entry(shell, voters, !bounds->has_no_list);
    FOR_IDS (shell, id) {
        shell->nodes[id].stalls = (set_of(bounds->stalled) & ID_BIT(id)) != 0;
        world_start(world, id);
    }
    return world;
}

void world_free(struct world *world)
{
    shell_free(&world->shell);
    free(world);
}
