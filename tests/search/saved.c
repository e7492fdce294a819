/* Copies a world, and tells two worlds apart. Both need the inside of a core. */
#include <stddef.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "proto/base/memory.h"
#include "replica/zab/internal.h"
#include "tests/search/world.h"

/* --- copies --- */

static void *copy_array(void *to, size_t *capacity, const void *from, size_t count, size_t size)
{
    to = mem_reserve(to, capacity, count, size);
    return count > 0 ? memcpy(to, from, count * size) : to;
}

/* Most of a core is room for peers that do not exist. The copy keeps its own two arrays. */
static void copy_core(struct zab *to, const struct zab *from)
{
    const size_t after_peers = offsetof(struct zab, peers) + sizeof from->peers;
    struct history history = to->history;
    struct barrier *barriers = to->barriers;
    const size_t barrier_capacity = to->barrier_capacity;
    memcpy(to, from, offsetof(struct zab, peers) + from->peer_count * sizeof *from->peers);
    memcpy((char *)to + after_peers, (const char *)from + after_peers, sizeof *from - after_peers);
    to->history.capacity = history.capacity;
    to->history.runs =
        copy_array(history.runs, &to->history.capacity, from->history.runs, from->history.count, sizeof *history.runs);
    to->barrier_capacity = barrier_capacity;
    to->barriers = copy_array(barriers, &to->barrier_capacity, from->barriers, from->barrier_count, sizeof *barriers);
}

void world_copy(struct world *to, const struct world *from)
{
    const struct shell_past *past = &from->shell.past;
    to->shell.members = from->shell.members;
    FOR_IDS (&from->shell, id) {
        struct shell_node *node = &to->shell.nodes[id];
        struct zab *core = node->zab != NULL ? node->zab : mem_new(sizeof *core);
        memcpy(node, &from->shell.nodes[id], sizeof *node);
        node->zab = core;
        copy_core(core, from->shell.nodes[id].zab);
    }
    memcpy(&to->shell.past, past, offsetof(struct shell_past, leaders) + past->newest_epoch + 1);
    to->state = from->state;
    to->packet_count = from->packet_count;
    memcpy(to->packets, from->packets, from->packet_count * sizeof *from->packets);
}

/* --- fingerprints --- */

static uint64_t mix_bytes(uint64_t hash, const void *at, size_t len)
{
    const uint64_t part = XXH3_64bits(at, len);
    return XXH3_64bits_withSeed(&part, sizeof part, hash);
}

#define MIX(hash, ...) XXH3_64bits_withSeed((uint64_t[]){__VA_ARGS__}, sizeof(uint64_t[]){__VA_ARGS__}, hash)

static uint64_t hash_peer(const struct peer *peer)
{
    uint64_t hash = MIX(1, peer->id, peer->linked, peer->linked ? peer->tag : 0, peer->stage);
    if (peer->stage == AWAY)
        return hash;
    hash = MIX(hash, peer->voter, peer->stands_back, peer->promised, peer->told, peer->fed, peer->attempt, peer->pong,
               peer->durable, peer->welcomed, peer->welcomed ? peer->commit : 0);
    return peer->stage < SYNCED ? MIX(hash, peer->last, peer->target) : hash;
}

/* The hash leaves out the clocks, the votes, the fields of a role that the core does not have, and the fields that
 * repeat the disk. A new field of the protocol must be added here, or the search takes different states for one. */
static uint64_t mix_core(uint64_t hash, const struct zab *zab)
{
    uint64_t peers = 0; /* A sum does not depend on the order of the peers. */
    FOR_CONST_PEERS (zab, peer)
        peers += hash_peer(peer);
    hash =
        MIX(hash, peers, zab->now_zxid, zab->next_zxid, zab->history.floor, zab->durable, zab->committed, zab->commit,
            zab->role, zab->phase, zab->leader, zab->term, zab->highest, zab->attempt, zab->met, zab->joins, zab->full);
    for (size_t i = 0; i < zab->now.count; i++)
        hash = MIX(hash, zab->now.voters[i].id, zab->now.voters[i].tag);
    if (zab->role == ZAB_FOLLOWING)
        return MIX(hash, zab->in_step, zab->snapshot, zab->asked, zab->acknowledged,
                   zab->asked && !zab->acknowledged ? zab->target : 0);
    if (zab->role == ZAB_LEADING)
        return mix_bytes(MIX(hash, zab->synced, zab->ping, zab->early), zab->barriers,
                         zab->barrier_count * sizeof *zab->barriers);
    return hash;
}

/* The order of the packets counts only within one direction of one link. */
static uint64_t hash_packets(const struct world *world)
{
    uint64_t pipes[SHELL_IDS][SHELL_IDS] = {{0}}, sum = 0;
    for (size_t i = 0; i < world->packet_count; i++) {
        const struct world_packet *packet = &world->packets[i];
        const struct zab_message *message = &packet->content.message;
        uint64_t *pipe = &pipes[packet->from][packet->to];
        sum -= *pipe;
        *pipe = MIX(*pipe, packet->from, packet->to, packet->content.kind, packet->content.log, message->kind,
                    message->voter, message->fresh, message->sync, message->stands_back, message->epoch, message->round,
                    message->zxid, message->last, message->count);
        sum += *pipe;
    }
    return sum;
}

uint64_t world_fingerprint(const struct world *world)
{
    const struct shell_past *past = &world->shell.past;
    uint64_t hash = mix_bytes(hash_packets(world), &world->state, sizeof world->state);
    hash = mix_bytes(hash, past, offsetof(struct shell_past, leaders) + past->newest_epoch + 1);
    FOR_IDS (&world->shell, id) {
        const struct shell_node *node = &world->shell.nodes[id];
        hash = mix_bytes(hash, &node->disk, sizeof node->disk);
        hash = mix_bytes(hash, &node->memory, sizeof node->memory);
        hash = mix_core(hash, node->zab);
    }
    return hash != 0 ? hash : 1;
}
