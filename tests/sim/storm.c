#include "tests/sim/storm.h"

#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/client/backoff.h"
#include "fs/client/session/learner.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/net/hello_queue.h"
#include "proto/net/sp_internal.h"

enum {
    US_PER_MS = 1000,
    CAUSE_MS = 2000, /* when the cause begins */
    STALL_MS = LINK_SILENCE_MS + 500,
    WATCHED_MS = 60000,
    SESSION_MS = DEFAULT_SESSION_TIMEOUT_MS / 8 * 7, /* A client gives up before its timeout. */
};

#define NEVER UINT64_MAX

struct storm_connection {
    unsigned replica;
    bool is_ready, has_left, has_hello;
    uint64_t greeted_ms, answered_ms; /* when the replica has done that, or NEVER */
    uint64_t heartbeat_ms;            /* when the oldest unread heartbeat was sent, or NEVER */
    uint64_t acknowledged_ms;         /* when the last heartbeat was read */
    uint8_t hellos;                   /* Each one begins a new handshake. */
    uint32_t id;
    struct storm_connection *prev, *next; /* among the ready ones */
};

struct storm_client {
    struct backoff backoff;
    struct storm_connection *connection; /* NULL during a pause */
    unsigned replica;
    bool is_up, has_session;
    uint64_t due_ms; /* of the next dial, HELLO or heartbeat */
    uint64_t renewed_ms;
};

struct storm_replica {
    struct storm *storm;
    struct hello_queue hellos;
    struct storm_connection *ready; /* a utlist, in the order of epoll */
    uint64_t now_us;                /* It is busy until then. */
    bool is_dead;
};

struct storm {
    const struct storm_options *options;
    struct storm_result result;
    struct storm_replica replicas[STORM_REPLICAS];
    struct storm_connection **connections; /* by id */
    size_t connection_count, connection_room;
    uint64_t now_ms, resumed_ms;
    unsigned short random[3];
};

/* --- a replica --- */

static uint64_t replica_ms(const struct storm_replica *replica)
{
    return replica->now_us / US_PER_MS;
}

static uint64_t shake_hands(struct storm_replica *replica, struct storm_connection *connection)
{
    const uint64_t begun_ms = replica_ms(replica);
    if (connection->answered_ms != NEVER)
        return 0;
    replica->now_us += replica->storm->options->handshake_us;
    replica->storm->result.handshakes++;
    connection->answered_ms = connection->acknowledged_ms = replica_ms(replica);
    return replica_ms(replica) - begun_ms;
}

static uint64_t answer_storm_hello(void *arg, const struct route *route, const uint8_t hello[FRAME_HELLO_BYTES])
{
    struct storm_replica *replica = arg;
    uint32_t id;
    (void)hello;
    memcpy(&id, route->at, sizeof id);
    struct storm_connection *connection = replica->storm->connections[id];
    return connection->has_left ? 0 : shake_hands(replica, connection);
}

static void read_storm_connection(struct storm_replica *replica, struct storm_connection *connection)
{
    const uint8_t hello[FRAME_HELLO_BYTES] = {connection->hellos};
    struct storm *storm = replica->storm;
    struct route route = {.len = SP_ID_BYTES};
    memcpy(route.at, &connection->id, SP_ID_BYTES);
    replica->now_us += storm->options->read_us;
    if (connection->greeted_ms == NEVER && !connection->has_left) {
        replica->now_us += storm->options->accept_us;
        connection->greeted_ms = replica_ms(replica);
    }
    if (connection->has_hello && storm->options->is_naive)
        shake_hands(replica, connection);
    else if (connection->has_hello)
        hello_queue_add(&replica->hellos, &route, hello, replica_ms(replica));
    if (connection->has_left)
        hello_queue_remove(&replica->hellos, &route);
    if (connection->heartbeat_ms != NEVER && !connection->has_left) {
        const uint64_t waited_ms = replica_ms(replica) - number_max(connection->heartbeat_ms, storm->resumed_ms);
        storm->result.heartbeat_ms = number_max(storm->result.heartbeat_ms, waited_ms);
        connection->acknowledged_ms = replica_ms(replica);
    }
    connection->is_ready = connection->has_hello = false;
    connection->heartbeat_ms = NEVER;
}

/* Takes the turns that begin in this millisecond, as port_run does. */
static void run_storm_replica(struct storm_replica *replica)
{
    struct storm *storm = replica->storm;
    replica->now_us = number_max(replica->now_us, storm->now_ms * US_PER_MS);
    while (!replica->is_dead && replica_ms(replica) == storm->now_ms &&
           (replica->ready != NULL || !hello_queue_is_empty(&replica->hellos))) {
        unsigned count = 0;
        replica->now_us += storm->options->turn_us;
        for (; count < SP_READY && replica->ready != NULL; count++) {
            struct storm_connection *connection = replica->ready;
            DL_DELETE(replica->ready, connection);
            read_storm_connection(replica, connection);
        }
        hello_queue_serve(&replica->hellos, replica_ms(replica), count == SP_READY, answer_storm_hello, replica);
    }
}

/* --- a client --- */

static void make_ready(struct storm *storm, struct storm_connection *connection)
{
    if (!connection->is_ready)
        DL_APPEND(storm->replicas[connection->replica].ready, connection);
    connection->is_ready = true;
}

static void connect_storm_client(struct storm *storm, struct storm_client *client)
{
    struct storm_connection *connection = client->connection = mem_alloc(sizeof *connection);
    *connection = (struct storm_connection){.replica = client->replica,
                                            .greeted_ms = NEVER,
                                            .answered_ms = NEVER,
                                            .heartbeat_ms = NEVER,
                                            .id = (uint32_t)storm->connection_count};
    storm->connections = mem_reserve(storm->connections, &storm->connection_room, storm->connection_count + 1,
                                     sizeof(struct storm_connection *));
    storm->connections[storm->connection_count++] = connection;
}

static void leave_replica(struct storm *storm, struct storm_client *client, uint64_t pause_ms)
{
    client->connection->has_left = true;
    make_ready(storm, client->connection);
    client->connection = NULL;
    client->is_up = false;
    client->replica = (client->replica + 1) % STORM_REPLICAS;
    client->due_ms = storm->now_ms + pause_ms;
}

static uint64_t storm_session_ms(const struct storm_client *client, uint64_t now_ms)
{
    return client->has_session ? client->renewed_ms + SESSION_MS - now_ms : UINT64_MAX;
}

static void keep_link(struct storm *storm, struct storm_client *client)
{
    struct storm_connection *connection = client->connection;
    if (connection->acknowledged_ms > connection->answered_ms && connection->acknowledged_ms <= storm->now_ms) {
        client->renewed_ms = connection->acknowledged_ms;
        client->has_session = true;
    }
    if (storm->replicas[client->replica].is_dead) {
        leave_replica(storm, client, 0);
    } else if (storm->now_ms >= connection->acknowledged_ms + LINK_SILENCE_MS) {
        backoff_note_stall(&client->backoff);
        leave_replica(storm, client, 0);
    } else if (storm->now_ms >= client->due_ms) {
        connection->heartbeat_ms = number_min(connection->heartbeat_ms, storm->now_ms);
        make_ready(storm, connection);
        client->due_ms = storm->now_ms + LEARNER_HEARTBEAT_MAX_MS;
    }
}

static void await_link(struct storm *storm, struct storm_client *client)
{
    struct storm_connection *connection = client->connection;
    const uint64_t now_ms = storm->now_ms;
    const bool is_refused = storm->replicas[client->replica].is_dead, is_greeted = connection->greeted_ms <= now_ms;
    const struct backoff_look look = {is_refused   ? DIAL_CONNECTING
                                      : is_greeted ? DIAL_GREETED
                                                   : DIAL_CONNECTED,
                                      is_refused, STORM_REPLICAS, 1};
    if (connection->answered_ms <= now_ms) {
        backoff_link_up(&client->backoff);
        client->is_up = true;
        client->due_ms = now_ms;
    } else if (storm->options->is_naive && now_ms >= client->backoff.stage_ms + BACKOFF_PATIENCE_MS) {
        leave_replica(storm, client, 0);
    } else if (!storm->options->is_naive && backoff_is_overdue(&client->backoff, &look, now_ms)) {
        leave_replica(
            storm, client,
            backoff_give_up(&client->backoff, storm_session_ms(client, now_ms), (uint32_t)nrand48(storm->random)));
    } else if (is_greeted && now_ms >= client->due_ms) {
        connection->has_hello = true;
        connection->hellos++;
        make_ready(storm, connection);
        client->due_ms = now_ms + LINK_HANDSHAKE_MS;
    }
}

static void run_storm_client(struct storm *storm, struct storm_client *client)
{
    if (client->has_session && storm->now_ms >= client->renewed_ms + SESSION_MS) {
        client->has_session = false;
        storm->result.expired_sessions++;
    }
    if (client->is_up) {
        keep_link(storm, client);
    } else if (client->connection != NULL) {
        await_link(storm, client);
    } else if (storm->now_ms >= client->due_ms) {
        connect_storm_client(storm, client);
        make_ready(storm, client->connection);
        backoff_begin_dial(&client->backoff, storm_session_ms(client, storm->now_ms), storm->now_ms);
        storm->result.dials++;
    }
}

/* --- the run --- */

static void begin_cause(struct storm *storm)
{
    const bool stalls = storm->options->cause == STORM_STALL;
    storm->resumed_ms = storm->now_ms + (stalls ? STALL_MS : 0);
    storm->replicas[0].is_dead = !stalls;
    for (unsigned i = 0; i < STORM_REPLICAS; i++)
        storm->replicas[i].now_us = number_max(storm->replicas[i].now_us, storm->resumed_ms * US_PER_MS);
}

struct storm_result storm_run(const struct storm_options *options)
{
    struct storm storm = {.options = options, .result.calm_ms = NEVER};
    struct storm_client *clients = mem_array(options->clients, sizeof *clients);
    memcpy(storm.random, &options->seed, sizeof storm.random);
    for (unsigned i = 0; i < STORM_REPLICAS; i++)
        storm.replicas[i].storm = &storm;
    for (unsigned i = 0; i < options->clients; i++) {
        clients[i] = (struct storm_client){.replica = i % STORM_REPLICAS,
                                           .is_up = true,
                                           .has_session = true,
                                           .due_ms = (uint64_t)nrand48(storm.random) % LEARNER_HEARTBEAT_MAX_MS};
        connect_storm_client(&storm, &clients[i]);
        clients[i].connection->greeted_ms = clients[i].connection->answered_ms = 0;
    }
    for (; storm.result.calm_ms == NEVER && storm.now_ms < storm.resumed_ms + WATCHED_MS; storm.now_ms++) {
        unsigned served = 0;
        if (storm.now_ms == CAUSE_MS)
            begin_cause(&storm);
        for (unsigned i = 0; i < options->clients; i++) {
            run_storm_client(&storm, &clients[i]);
            served += clients[i].is_up && clients[i].renewed_ms > storm.resumed_ms;
        }
        for (unsigned i = 0; i < STORM_REPLICAS; i++)
            run_storm_replica(&storm.replicas[i]);
        if (storm.now_ms > CAUSE_MS && served == options->clients)
            storm.result.calm_ms = storm.now_ms - storm.resumed_ms;
    }
    for (unsigned i = 0; i < STORM_REPLICAS; i++)
        hello_queue_clear(&storm.replicas[i].hellos);
    for (size_t i = 0; i < storm.connection_count; i++)
        free(storm.connections[i]);
    free(storm.connections);
    free(clients);
    return storm.result;
}
