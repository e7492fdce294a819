#include "replica/zk/port/port.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <unistd.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/descriptors.h"
#include "replica/zk/port/port_internal.h"
#include "replica/zk/refusal.h"
#include "replica/zk/reply.h"
#include "replica/zk/watch/events.h"
#include "replica/zk/watch/visibility.h"

enum {
    BACKLOG = 4096,   /* The clients of a failed replica all connect at once. */
    WATCH_SHARE = 4,  /* Watches may take a quarter of the replica's memory. */
    BUFFER_SHARE = 8, /* The buffers of all connections may take an eighth. */
};

/* --- the run queue --- */

void zk_client_attend(struct zk_client *client)
{
    zk_client_count_memory(client);
    zk_client_schedule(client);
}

/*
 * Does one step of one TLS handshake in each round of the loop. A step may cost a signature, and many clients may
 * connect at once, so the loop must poll its sockets between steps. The run queue gives no such guarantee.
 */
static void on_idle(uv_idle_t *idle)
{
    struct zk_port *port = idle->data;
    struct zk_client *client = port->shaking;
    if (!client) {
        uv_idle_stop(idle);
        return;
    }
    DL_DELETE2(port->shaking, client, tls_prev, tls_next);
    client->shakes = false;
    zk_client_read_tls(client);
    zk_client_attend(client);
}

void zk_client_shake(struct zk_client *client)
{
    struct zk_port *port = client->port;
    zk_client_count_memory(client);
    if (client->shakes || client->closing)
        return;
    client->shakes = true;
    DL_APPEND2(port->shaking, client, tls_prev, tls_next);
    uv_idle_start(&port->idle, on_idle);
}

/*
 * Accepts the connections that the last turn deferred. After a replica fails, its clients all connect at once. While a
 * connection is not accepted, the loop reports no further ones on that listener.
 */
static void accept_more(struct zk_port *port)
{
    port->accepted = 0;
    for (size_t i = 0; i < port->listener_count; i++) {
        struct zk_listener *listener = &port->listeners[i];
        if (listener->accepts_later) {
            listener->accepts_later = false;
            zk_client_accept(listener);
        }
    }
}

static bool turn_goes_on(const struct zk_port *port)
{
    return !port->firing && uv_hrtime() < port->until_ns;
}

/*
 * Frees closed clients. Live clients are served first, but each turn does at least one step of this work. No client is
 * freed while events are pending, because the events point to their watchers.
 */
static void let_leave(struct zk_port *port)
{
    do {
        struct zk_client *client = port->leaving;
        if (!client || port->firing)
            return;
        if (zk_client_leave(client))
            DL_DELETE2(port->leaving, client, line_prev, line_next);
    } while (turn_goes_on(port));
}

bool zk_port_run(struct zk_port *port)
{
    size_t requests = 0, bytes = 0;
    port->common.now_ms = uv_now(port->tick.loop);
    port->until_ns = uv_hrtime() + PORT_TURN_MS * 1000000ull;
    accept_more(port);
    while (requests < PORT_TURN_REQUESTS && bytes < PORT_TURN_BYTES && turn_goes_on(port)) {
        struct zk_client *client = zk_port_has_room_to_give(port) ? zk_port_choose_waiting(port) : port->line;
        if (!client)
            break;
        if (client->in_line) /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): the list has the client. */
            DL_DELETE2(port->line, client, line_prev, line_next);
        client->in_line = false;
        if (zk_client_run(client, &requests, &bytes))
            zk_client_attend(client);
    }
    let_leave(port);
    if (port->reports_soon)
        zk_port_report_sessions(port);
    return port->line != NULL || port->leaving != NULL || zk_port_has_room_to_give(port);
}

static void stop_telling(struct zk_port *port)
{
    events_end(port->firing);
    port->firing = NULL;
}

/* A client gets no event for a znode that it may not read. */
static void send_event(void *arg, struct watcher *watcher, const struct watch_event *event)
{
    const struct state *state = arg;
    struct zk_client *client = watcher->owner;
    struct zk_queue *queue = &client->queue;
    if (queue->ended || !may_see_event(state, queue->session, event))
        return;
    reply_event(queue, event->type, event->path, event->zxid);
    zk_client_attend(client);
}

bool zk_port_tell(struct zk_port *port)
{
    const uint64_t until_ns = uv_hrtime() + PORT_TURN_MS * 1000000ull;
    while (port->firing && uv_hrtime() < until_ns)
        if (!events_step(port->firing))
            stop_telling(port);
    return port->firing == NULL;
}

bool zk_port_changed(struct zk_port *port, const struct changes *changes)
{
    const struct zk_host *host = port->common.host;
    const struct state *state = host->state(host->arg);
    moves_note(&port->common.moves, state, changes);
    if (changes->count == 0 || watches_count(port->common.watches).watches == 0)
        return true;
    port->firing = events_begin(port->common.watches, state, changes, send_event, (void *)state);
    return zk_port_tell(port);
}

/* Everybody may read /zookeeper/config, so no state is needed for an access check. */
static void send_news(void *event, struct watcher *watcher)
{
    send_event(NULL, watcher, event);
}

void zk_port_new_config(struct zk_port *port, uint64_t zxid)
{
    static const char path[] = "/zookeeper/config";
    struct watch_event event = {.type = ZK_EVENT_DATA_CHANGED, .path = {path, sizeof path - 1}, .zxid = zxid};
    watches_tell(port->common.watches, event.path, ZK_EVENT_DATA_CHANGED, send_news, &event);
}

void zk_port_skip_to(struct zk_port *port, uint64_t zxid)
{
    port->common.moves.unknown_until = zxid;
}

void zk_port_limit_memory(struct zk_port *port, uint64_t bytes)
{
    const uint64_t buffers = number_max(bytes / BUFFER_SHARE, LIMIT_PORT_BUFFER_MIN_BYTES);
    watches_set_limit(port->common.watches, bytes / WATCH_SHARE);
    zk_port_set_buffer_limit(port, (size_t)number_min(buffers, LIMIT_PORT_BUFFER_MAX_BYTES));
    port->max = (size_t)number_min(port->max_by_files, bytes / LIMIT_PORT_CONNECTION_BYTES);
}

void zk_port_level(struct zk_port *port)
{
    struct zk_client *client;
    DL_FOREACH2(port->syncing, client, sync_next)
    zk_client_attend(client);
}

void zk_port_send_away(struct zk_port *port)
{
    struct zk_client *client, *next;
    stop_telling(port);
    DL_FOREACH_SAFE(port->clients, client, next)
    {
        if (port->stage != PORT_CLOSED && (!client->is_known || client->queue.is_read_only))
            continue;
        if (port->stage != PORT_CLOSED && !client->queue.ended)
            refusal_log(&client->queue, "closing the connection, because this replica is not up to date with a leader");
        zk_client_close(client);
    }
}

void zk_port_lacks_leader(struct zk_port *port)
{
    const uint64_t now_ms = clock_boot_ms();
    struct zk_client *client, *next;
    DL_FOREACH_SAFE(port->clients, client, next)
    {
        if (zk_client_reset_to_move(client, now_ms))
            zk_client_close(client);
    }
}

size_t zk_port_capacity(const struct zk_port *port)
{
    return port->max;
}

/* --- periodic work --- */

void zk_client_set_active(struct zk_client *client, bool active)
{
    struct zk_port *port = client->port;
    if (active && !client->active)
        DL_APPEND2(port->active, client, active_prev, active_next);
    else if (!active && client->active)
        DL_DELETE2(port->active, client, active_prev, active_next);
    client->active = active;
}

void zk_client_confirm(struct zk_client *client, uint64_t reported_ms)
{
    zk_lease_confirm(&client->lease, reported_ms);
    if (client->queue.output.len > 0 || client->queue.ended)
        zk_client_attend(client);
}

static void give_up(struct zk_client *client)
{
    if (client->state == GREETING && !client->hung_up)
        refusal_log(&client->queue, "closing the connection, because no connect request came within %d ms",
                    PORT_PATIENCE_MS);
    zk_client_close(client);
}

/* Keeps the leases, and closes clients past their deadline. Idle clients are not visited. */
static void on_tick(uv_timer_t *timer)
{
    struct zk_port *port = timer->data;
    const uint64_t lease_ms = clock_boot_ms();
    struct zk_client *client, *next;
    port->common.now_ms = uv_now(timer->loop);
    zk_port_tick_renewal(port);
    DL_FOREACH_SAFE2(port->active, client, next, active_next)
    {
        const bool limited = client->state == GREETING || client->state == ENDING || client->hung_up;
        const enum lease_check lease =
            client->state == CONNECTED ? zk_client_check_lease(client, lease_ms) : LEASE_RESTS;
        if (lease == LEASE_ENDED)
            zk_client_close(client);
        else if (!limited && lease == LEASE_RESTS)
            zk_client_rest(client);
        if (limited && port->common.now_ms >= client->give_up_ms)
            give_up(client);
    }
    zk_port_report_sessions(port);
    zk_port_end_stalled(port);
}

/*
 * Reads from at most PORT_TURN_READS sockets. With the sockets in libuv's own set, the loop would read them all before
 * doing anything else. The kernel reports the remaining sockets first the next time.
 */
static void on_readable(uv_poll_t *poll, int status, int events)
{
    const struct zk_port *port = poll->data;
    void *ready[PORT_TURN_READS];
    (void)status;
    (void)events;
    const size_t count = port_socket_find_readable(port->epoll, ready);
    for (size_t i = 0; i < count; i++)
        zk_client_read(ready[i]);
}

static void on_connection(uv_stream_t *stream, int status)
{
    struct zk_listener *listener = stream->data;
    struct zk_port *port = listener->port;
    if (status != 0)
        return;
    if (port->accepted++ < PORT_TURN_CLIENTS) {
        zk_client_accept(listener);
        return;
    }
    listener->accepts_later = true;
    port->common.host->wake(port->common.host->arg);
}

/* --- opening and closing --- */

void zk_port_free_if_closed(struct zk_port *port)
{
    if (port->stage != PORT_CLOSED || port->handles > 0 || port->check || port->renewal || port->count > 0)
        return;
    output_free(&port->common.scratch);
    watches_free(port->common.watches);
    close(port->epoll);
    free(port);
}

static void count_closed(struct zk_port *port)
{
    port->handles--;
    zk_port_free_if_closed(port);
}

static void on_listener_closed(uv_handle_t *handle)
{
    const struct zk_listener *listener = handle->data;
    count_closed(listener->port);
}

static void on_port_closed(uv_handle_t *handle)
{
    count_closed(handle->data);
}

static void close_listeners(struct zk_port *port)
{
    while (port->listener_count > 0)
        uv_close((uv_handle_t *)&port->listeners[--port->listener_count].socket, on_listener_closed);
}

void zk_port_drain(struct zk_port *port)
{
    struct zk_client *client, *next;
    assert(port->stage == PORT_SERVING);
    close_listeners(port);
    DL_FOREACH_SAFE(port->clients, client, next)
    zk_client_drain(client);
    port->stage = PORT_DRAINING;
}

bool zk_port_has_clients(const struct zk_port *port)
{
    return port->clients != NULL;
}

void zk_port_close(struct zk_port *port)
{
    if (!port)
        return;
    port->stage = PORT_CLOSED;
    zk_port_send_away(port);
    while (port->leaving)
        let_leave(port);
    close_listeners(port);
    uv_close((uv_handle_t *)&port->tick, on_port_closed);
    uv_close((uv_handle_t *)&port->idle, on_port_closed);
    uv_close((uv_handle_t *)&port->poll, on_port_closed);
}

struct zk_port *zk_port_new(uv_loop_t *loop, const struct zk_host *host)
{
    struct zk_port *port = mem_new(sizeof *port);
    port->common.host = host;
    port->common.watches = watches_new();
    port->max = port->max_by_files = descriptors_for_zookeeper();
    zk_port_set_buffer_limit(port, LIMIT_PORT_BUFFER_MAX_BYTES);
    port->handles = 3;
    port->epoll = epoll_create1(EPOLL_CLOEXEC);
    int failed = uv_timer_init(loop, &port->tick) | uv_idle_init(loop, &port->idle) |
                 uv_poll_init(loop, &port->poll, port->epoll);
    assert(!failed);
    port->tick.data = port->idle.data = port->poll.data = port;
    uv_poll_start(&port->poll, UV_READABLE, on_readable);
    uv_timer_start(&port->tick, on_tick, PORT_TICK_MS, PORT_TICK_MS);
    return port;
}

int zk_port_listen(struct zk_port *port, const struct sockaddr *at, struct port_tls *tls, char *text, size_t text_len)
{
    assert(port->listener_count < PORT_LISTENERS);
    struct zk_listener *listener = &port->listeners[port->listener_count++];
    *listener = (struct zk_listener){.port = port, .tls = tls};
    int failed = uv_tcp_init(port->tick.loop, &listener->socket);
    assert(!failed);
    port->handles++;
    listener->socket.data = listener;
    failed = uv_tcp_bind(&listener->socket, at, 0);
    if (!failed)
        failed = uv_listen((uv_stream_t *)&listener->socket, BACKLOG, on_connection);
    if (!failed)
        return ERR_OK;
    snprintf(text, text_len, "%s", uv_strerror(failed));
    return failed == UV_EADDRINUSE ? ERR_BUSY : failed == UV_EACCES ? ERR_ACCESS : ERR_IO;
}
