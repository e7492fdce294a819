/*
 * port_memory.c - bounds the memory that the buffers of all connections take together.
 *
 *  1. From a third of the limit on, no connection reads or answers ahead, and large frames and replies wait.
 *  2. While a client waits, a client that holds memory and is too slow to use it is disconnected.
 *  3. Events and small replies cannot wait. If they exceed the limit, a client with about the most memory is
 * disconnected.
 *
 * One client counts for at most half of the limit, so that a single long list of children is not cut off. The limits of
 * one connection bound the rest of its memory.
 */
#include <assert.h>
#include <utlist.h>

#include "proto/base/number.h"
#include "replica/zk/port/port_internal.h"
#include "replica/zk/refusal.h"

enum {
    SLOW_TICKS = 1800 / PORT_TICK_MS, /* A client is too slow if it transfers too little in so many ticks. */
    PROGRESS_SHARE = 16 /* It must transfer this part of its memory, and at least LIMIT_PORT_SMALL_BYTES. */
};

/* --- the accounts --- */

static struct zk_client **class_of(struct zk_client *client)
{
    const struct holder *holder = &client->holder;
    if (holder->bytes == 0 || holder->state == HOLDING_ENDED)
        return NULL;
    const int log2 = 63 - __builtin_clzll(holder->bytes);
    assert(log2 < SIZE_CLASSES);
    return &client->port->memory.classes[log2];
}

/* The clients that wait for room do not count against ZK_ROOM_NONE, or else they could wait for each other. */
static void update_room(struct zk_port *port)
{
    const struct port_memory *memory = &port->memory;
    const size_t *held = memory->held, plenty = memory->limit / 3;
    const size_t working = held[HOLDING_FOR_REPLICA] + held[HOLDING_FOR_CLIENT] + held[HOLDING_ENDED];
    const bool had_room = zk_port_has_room_to_give(port);
    port->common.room = working >= plenty                            ? ZK_ROOM_NONE
                        : working + held[HOLDING_FOR_ROOM] >= plenty ? ZK_ROOM_SHORT
                                                                     : ZK_ROOM_PLENTY;
    if (!had_room && zk_port_has_room_to_give(port) && port->stage != PORT_CLOSED)
        port->common.host->wake(port->common.host->arg);
}

static void update_holder(struct zk_client *client, enum holding state, size_t bytes)
{
    struct port_memory *memory = &client->port->memory;
    struct holder *holder = &client->holder;
    struct zk_client **before = class_of(client);
    assert(memory->held[holder->state] >= holder->bytes && (holder->state != HOLDING_ENDED || state == HOLDING_ENDED));
    memory->held[holder->state] -= holder->bytes;
    memory->held[state] += bytes;
    if (state != holder->state) {
        holder->slow_ticks = 0;
        if (holder->state == HOLDING_FOR_ROOM)
            DL_DELETE2(memory->waiting, client, holder.room_prev, holder.room_next);
        if (state == HOLDING_FOR_ROOM)
            DL_APPEND2(memory->waiting, client, holder.room_prev, holder.room_next);
    }
    holder->state = state;
    holder->bytes = bytes;
    struct zk_client **after = class_of(client);
    if (before && before != after)
        DL_DELETE2(*before, client, holder.class_prev, holder.class_next);
    if (after && before != after)
        DL_APPEND2(*after, client, holder.class_prev, holder.class_next);
    update_room(client->port);
}

void zk_client_set_holding(struct zk_client *client, enum holding state)
{
    if (client->holder.state != HOLDING_ENDED)
        update_holder(client, state, client->holder.bytes);
}

void zk_client_release_memory(struct zk_client *client)
{
    update_holder(client, HOLDING_ENDED, 0);
}

void zk_port_set_buffer_limit(struct zk_port *port, size_t bytes)
{
    port->memory.limit = bytes;
    port->common.answer_limit = (size_t)number_min(bytes, LIMIT_CLIENT_ANSWER_BYTES);
    update_room(port);
}

void zk_client_free_idle_buffers(struct zk_client *client)
{
    output_rest(&client->queue.output);
    output_rest(&client->input);
    output_rest(&client->sending);
    if (client->tls)
        tls_link_rest(client->tls);
}

static size_t measure_client(const struct zk_client *client)
{
    const size_t bytes = zk_queue_memory(&client->queue) + client->input.capacity + client->sending.capacity +
                         (client->tls ? tls_link_memory(client->tls) : 0);
    return (size_t)number_min(bytes, client->port->memory.limit / 2);
}

/* --- ending clients --- */

/* The caller may be walking the host's sessions or the watches, so the client is closed only in its next turn. */
static void evict_client(struct zk_client *client)
{
    client->queue.ended = true;
    output_free(&client->queue.output);
    update_holder(client, HOLDING_ENDED, measure_client(client));
    zk_client_schedule(client);
}

static size_t count_living(const struct port_memory *memory)
{
    return memory->held[HOLDING_FOR_REPLICA] + memory->held[HOLDING_FOR_CLIENT] + memory->held[HOLDING_FOR_ROOM];
}

void zk_client_count_memory(struct zk_client *client)
{
    struct port_memory *memory = &client->port->memory;
    if (client->port->common.room != ZK_ROOM_PLENTY)
        zk_client_free_idle_buffers(client);
    update_holder(client, client->holder.state, measure_client(client));
    for (size_t i = SIZE_CLASSES; count_living(memory) > memory->limit && i-- > 0;) {
        while (memory->classes[i] && count_living(memory) > memory->limit) {
            refusal_log(&memory->classes[i]->queue,
                        "closing the connection, because all connections together exceed %zu bytes of buffers, and "
                        "this one has %zu",
                        memory->limit, memory->classes[i]->holder.bytes);
            evict_client(memory->classes[i]);
        }
    }
}

/* Bytes count when the client has acknowledged them, since the kernel takes more only after a long pause. */
static uint64_t count_transferred(struct zk_client *client)
{
    return client->holder.moved - uv_stream_get_write_queue_size((const uv_stream_t *)&client->socket) -
           (client->writing ? port_socket_unacknowledged(&client->socket) : 0);
}

/* Ticks are counted instead of time, so that a stall of the replica is not held against the client. */
static bool is_stalled(struct zk_client *client)
{
    struct holder *holder = &client->holder;
    if (holder->state != HOLDING_FOR_CLIENT)
        return false;
    const uint64_t transferred = count_transferred(client);
    if (holder->slow_ticks == 0 ||
        transferred >= holder->mark + number_max(holder->bytes / PROGRESS_SHARE, LIMIT_PORT_SMALL_BYTES)) {
        holder->mark = transferred;
        holder->slow_ticks = 0;
    }
    return holder->slow_ticks++ >= SLOW_TICKS;
}

/* The largest holders go first. A holder of little memory stays unless the others cannot make enough room. */
void zk_port_end_stalled(struct zk_port *port)
{
    struct port_memory *memory = &port->memory;
    struct zk_client *client, *next;
    size_t counted = memory->held[HOLDING_FOR_CLIENT] + memory->held[HOLDING_FOR_REPLICA];
    for (size_t i = SIZE_CLASSES; memory->waiting && i-- > 0;) {
        DL_FOREACH_SAFE2(memory->classes[i], client, next, holder.class_next)
        {
            if (client->holder.state != HOLDING_FOR_CLIENT)
                continue;
            if (client->holder.bytes <= LIMIT_PORT_SMALL_BYTES && counted < memory->limit / 3)
                return;
            counted -= client->holder.bytes;
            if (!is_stalled(client))
                continue;
            refusal_log(&client->queue,
                        "closing the connection, because the client holds %zu bytes of buffers and is too slow to "
                        "send or read them, while other clients wait for memory",
                        client->holder.bytes);
            evict_client(client);
        }
    }
}

/* --- giving room --- */

bool zk_port_has_room_to_give(const struct zk_port *port)
{
    return port->memory.waiting && port->common.room != ZK_ROOM_NONE;
}

/* The oldest and the newest take turns. So nobody starves, and a newcomer need not wait behind a crowd of slow clients.
 */
struct zk_client *zk_port_choose_waiting(struct zk_port *port)
{
    struct port_memory *memory = &port->memory;
    memory->serves_newest = !memory->serves_newest;
    return memory->serves_newest ? memory->waiting->holder.room_prev : memory->waiting;
}
