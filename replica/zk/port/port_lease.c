/* port_lease.c - reports the sessions of the clients, and ends the connections whose lease has run out (lease.h). */
#include "proto/os/clock.h"
#include "replica/zk/port/port_internal.h"
#include "replica/zk/refusal.h"

static bool has_ephemerals(const struct zk_client *client)
{
    const struct zk_host *host = client->port->common.host;
    struct session_info info;
    return state_session(host->state(host->arg), client->queue.session, &info) && info.ephemerals > 0;
}

/* Keeps rules 4 and 5 of lease.h. */
static void note_output(struct zk_client *client, uint64_t now_ms)
{
    const struct zk_queue *queue = &client->queue;
    if (queue->ended || client->hung_up || queue->output.len == 0)
        return;
    if (client->replies != queue->counts.answered)
        zk_lease_hear(&client->lease, now_ms);
    else if (!zk_lease_lets_send(&client->lease, now_ms) && !has_ephemerals(client))
        zk_lease_hold_event(&client->lease, now_ms);
    client->replies = queue->counts.answered;
}

/* A client that has asked to close its session no longer trusts that session, and nobody could confirm it. */
bool zk_client_may_send(struct zk_client *client)
{
    const uint64_t now_ms = clock_boot_ms();
    if (client->state != CONNECTED || zk_queue_is_closing(&client->queue))
        return true;
    note_output(client, now_ms);
    if (zk_lease_lets_send(&client->lease, now_ms))
        return true;
    client->port->reports_soon |= zk_lease_needs_report(&client->lease, now_ms);
    return false;
}

void zk_port_report_sessions(struct zk_port *port)
{
    const struct zk_host *host = port->common.host;
    const uint64_t now_ms = clock_boot_ms();
    uint64_t sessions[LIMIT_HEARTBEATS];
    size_t count = 0;
    port->reports_soon = false;
    for (struct zk_client *client = port->active; client; client = client->active_next) {
        if (client->state == CONNECTED && zk_lease_needs_report(&client->lease, now_ms)) {
            client->lease.reported_ms = now_ms;
            sessions[count++] = client->queue.session;
        }
        if (count == LIMIT_HEARTBEATS || (count > 0 && !client->active_next)) {
            host->report(host->arg, sessions, count, now_ms);
            count = 0;
        }
    }
}

/* The port cannot hear a client from which it does not read. */
static bool is_unread(const struct zk_client *client)
{
    return !client->reading && !client->hung_up;
}

static bool must_end(const struct zk_client *client, uint64_t now_ms)
{
    if (is_unread(client) && client->writing)
        return zk_lease_has_run_out(&client->lease, now_ms);
    return zk_lease_ends_connection(&client->lease, now_ms);
}

static void reset_unconfirmed(struct zk_client *client)
{
    refusal_log(&client->queue, "closing the connection, because no leader has confirmed the session in time");
    port_socket_reset(&client->socket); /* An orderly end would come behind data that keeps the client trusting. */
}

enum lease_check zk_client_check_lease(struct zk_client *client, uint64_t now_ms)
{
    /* It is the replica that makes such a client wait, so the wait must not cost the client its session. */
    if (is_unread(client) && !client->writing)
        zk_lease_hear(&client->lease, now_ms);
    if (!must_end(client, now_ms))
        return is_unread(client) || zk_lease_is_unconfirmed(&client->lease) ? LEASE_RUNS : LEASE_RESTS;
    reset_unconfirmed(client);
    return LEASE_ENDED;
}

/* The next look may be a tick away. */
static bool must_move(const struct zk_client *client, uint64_t now_ms)
{
    return client->state == CONNECTED && zk_lease_needs_move(&client->lease, now_ms + PORT_TICK_MS);
}

bool zk_client_reset_to_move(struct zk_client *client, uint64_t now_ms)
{
    if (!must_move(client, now_ms))
        return false;
    reset_unconfirmed(client);
    return true;
}

static void check_lease_for_loop(struct zk_client *client, uint64_t now_ms)
{
    if (client->state != CONNECTED || !zk_lease_has_run_out(&client->lease, now_ms))
        return;
    if (port_socket_has_input(&client->socket))
        zk_lease_hear(&client->lease, now_ms);
    if (must_end(client, now_ms))
        port_socket_reset(&client->socket);
}

void zk_port_stand_in(struct zk_port *port, enum zk_outlook outlook)
{
    const uint64_t now_ms = clock_boot_ms();
    for (struct zk_client *client = port->clients; client; client = client->next) {
        if (outlook == ZK_OUTLOOK_DOWN || (outlook == ZK_OUTLOOK_NO_LEADER && must_move(client, now_ms)))
            port_socket_reset(&client->socket);
        else
            check_lease_for_loop(client, now_ms);
    }
    for (size_t i = 0; outlook == ZK_OUTLOOK_DOWN && i < port->listener_count; i++)
        port_socket_refuse_waiting(&port->listeners[i].socket);
}
