#include "tests/sim/tcp.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/zk/convert/output.h"
#include "replica/zk/port/port.h"
#include "replica/zk/port/port_socket.h"
#include "tests/sim/server_internal.h"

enum tcp_state { TCP_OPENING, TCP_QUEUED, TCP_ACCEPTED, TCP_CLOSED }; /* of the server's end */

struct tcp {
    struct tcp *older;       /* in the cluster's list */
    struct tcp *prev, *next; /* in the server's list, while it is TCP_QUEUED or TCP_ACCEPTED */
    struct server *server;
    uint32_t address;
    struct tcp_events events; /* Its functions are NULL once the client has gone. */
    enum tcp_state state;
    const uv_tcp_t *socket; /* TCP_ACCEPTED */
    struct output input;    /* what the server has not read yet */
    bool is_watched, has_end, is_reset, is_cut, was_disturbed;
    uint64_t up_us, down_us; /* when the last bytes to the server, and to the client, arrive */
};

/* A piece of a stream. One without bytes is the end of the stream. */
struct segment {
    struct tcp *tcp;
    size_t len;
    uint8_t bytes[];
};

struct closing_handle {
    struct closing_handle *next;
    uv_handle_t *handle;
    uv_close_cb closed;
};

/* --- the way --- */

static void carry(struct tcp *tcp, struct event event, struct bytes bytes, uint64_t *last_us)
{
    struct cluster *cluster = tcp->server->cluster;
    const struct network_config *config = network_config(cluster);
    struct segment *segment = mem_alloc(sizeof *segment + bytes.len);
    *segment = (struct segment){tcp, bytes.len};
    if (bytes.len > 0)
        memcpy(segment->bytes, bytes.at, bytes.len);
    *last_us = number_max(*last_us, cluster->now_us) + config->delay_us / 4 + pick(cluster, config->jitter_us / 4 + 1);
    event.other = ENDS_MAX;
    event.load = segment;
    event.drop = free;
    event_add(cluster, event, *last_us - cluster->now_us);
}

static void run_down(struct cluster *cluster, struct event *event)
{
    const struct segment *segment = event->load;
    const struct tcp_events *events = &segment->tcp->events;
    (void)cluster;
    if (segment->tcp->is_cut || !events->end)
        return;
    if (segment->len > 0)
        events->receive(events->arg, (struct bytes){segment->bytes, segment->len});
    else
        events->end(events->arg);
}

/* What a process sends after a wait for its disk leaves when that wait is over. */
static void send_down(struct tcp *tcp, struct bytes bytes)
{
    if (tcp->server->life != 0)
        tcp->down_us = number_max(tcp->down_us, tcp->server->process.blocked_us);
    carry(tcp, (struct event){.run = run_down, .end = ENDS_MAX}, bytes, &tcp->down_us);
}

static void run_up(struct cluster *cluster, struct event *event)
{
    const struct segment *segment = event->load;
    struct tcp *tcp = segment->tcp;
    struct server *server = tcp->server;
    (void)cluster;
    if (tcp->is_cut || (tcp->state == TCP_CLOSED && server->life == 0))
        return;
    if (tcp->state == TCP_CLOSED || server->life == 0) {
        tcp->state = TCP_CLOSED;
        send_down(tcp, (struct bytes){0});
        return;
    }
    if (tcp->state == TCP_OPENING) {
        tcp->state = TCP_QUEUED;
        DL_APPEND(server->loop.connections, tcp);
    }
    if (segment->len > 0)
        output_add(&tcp->input, segment->bytes, segment->len);
    tcp->has_end |= segment->len == 0;
    process_wake(&server->process, 0);
}

/* --- the client's end --- */

struct tcp *tcp_connect(struct cluster *cluster, unsigned server, uint32_t address, const struct tcp_events *events)
{
    struct tcp *tcp = mem_new(sizeof *tcp);
    *tcp = (struct tcp){
        .older = cluster->connections, .server = cluster->servers[server], .address = address, .events = *events};
    cluster->connections = tcp;
    return tcp;
}

void tcp_send(struct tcp *tcp, struct bytes bytes)
{
    carry(tcp, (struct event){.run = run_up, .end = tcp->server->index}, bytes, &tcp->up_us);
}

void tcp_abandon(struct tcp *tcp)
{
    tcp->events = (struct tcp_events){0};
}

void tcp_close(struct tcp *tcp)
{
    tcp_send(tcp, (struct bytes){0});
    tcp_abandon(tcp);
}

unsigned tcp_server(const struct tcp *tcp)
{
    return tcp->server->index;
}

void tcp_free_all(struct cluster *cluster)
{
    for (struct tcp *tcp; (tcp = cluster->connections) != NULL; free(tcp)) {
        cluster->connections = tcp->older;
        output_free(&tcp->input);
    }
}

/* --- faults --- */

void tcp_clog(struct tcp *tcp, uint64_t for_us)
{
    tcp->up_us = number_max(tcp->up_us, tcp->server->cluster->now_us + for_us);
    tcp->was_disturbed = true;
}

void tcp_cut(struct tcp *tcp)
{
    tcp->is_cut = tcp->was_disturbed = true;
}

bool tcp_was_disturbed(const struct tcp *tcp)
{
    return tcp->was_disturbed;
}

void tcp_server_stops(struct server *server)
{
    for (struct tcp *tcp = server->loop.connections; tcp; tcp = tcp->next)
        tcp->was_disturbed = true;
}

void tcp_server_dies(struct server *server, enum power power)
{
    if (power == POWER_LOST)
        tcp_server_stops(server);
    for (struct tcp *tcp = server->loop.connections; tcp; tcp = tcp->next) {
        tcp->state = TCP_CLOSED;
        if (power == PROCESS_KILLED)
            send_down(tcp, (struct bytes){0});
    }
    server->loop.connections = NULL;
}

/* --- the loop --- */

static bool is_readable(const struct tcp *tcp)
{
    return tcp->is_watched && (tcp->input.len > 0 || tcp->has_end || tcp->is_reset);
}

bool tcp_is_ready(const struct server *server)
{
    for (const struct tcp *tcp = server->loop.connections; tcp; tcp = tcp->next)
        if (tcp->state == TCP_QUEUED || is_readable(tcp))
            return true;
    return server->loop.closing != NULL;
}

static struct tcp *find_queued(const struct loop *loop)
{
    struct tcp *tcp;
    DL_SEARCH_SCALAR(loop->connections, tcp, state, TCP_QUEUED);
    return tcp;
}

void tcp_run(struct server *server)
{
    struct loop *loop = &server->loop;
    struct closing_handle *closing = loop->closing;
    if (closing) {
        loop->closing = closing->next;
        closing->closed(closing->handle);
        free(closing);
    } else if (find_queued(loop)) {
        loop->listener->connection_cb(loop->listener, 0);
    } else {
        loop->client_poll->poll_cb(loop->client_poll, 0, UV_READABLE);
    }
}

/* --- the server's end. A connection that has died with its process is no longer found --- */

static struct tcp *find_accepted(const void *socket)
{
    struct tcp *tcp;
    DL_SEARCH_SCALAR(server_running()->loop.connections, tcp, socket, socket);
    return tcp;
}

static void send_if_alive(struct tcp *tcp, struct bytes bytes)
{
    if (tcp && !tcp->is_reset && !tcp->server->dead)
        send_down(tcp, bytes);
}

void tcp_close_handle(uv_handle_t *handle, uv_close_cb closed)
{
    struct loop *loop = &server_running()->loop;
    struct closing_handle *closing = mem_alloc(sizeof *closing);
    struct tcp *tcp = find_accepted(handle);
    *closing = (struct closing_handle){loop->closing, handle, closed};
    loop->closing = closing;
    if (!tcp || tcp->server->dead)
        return;
    send_if_alive(tcp, (struct bytes){0});
    tcp->state = TCP_CLOSED;
    DL_DELETE(loop->connections, tcp);
}

int uv_tcp_init(uv_loop_t *loop, uv_tcp_t *handle)
{
    handle->loop = loop;
    return 0;
}

int uv_listen(uv_stream_t *stream, int backlog, uv_connection_cb cb)
{
    (void)backlog;
    stream->connection_cb = cb;
    server_running()->loop.listener = stream;
    return 0;
}

int uv_accept(uv_stream_t *server, uv_stream_t *client)
{
    struct tcp *tcp = find_queued(&server_running()->loop);
    (void)server;
    tcp->state = TCP_ACCEPTED;
    tcp->socket = (const uv_tcp_t *)client;
    return 0;
}

int uv_tcp_getpeername(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    const struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(find_accepted(handle)->address)};
    *namelen = sizeof at;
    memcpy(name, &at, sizeof at);
    return 0;
}

int uv_try_write(uv_stream_t *handle, const uv_buf_t bufs[], unsigned int nbufs)
{
    assert(nbufs == 1);
    send_if_alive(find_accepted(handle), (struct bytes){bufs[0].base, bufs[0].len});
    return (int)bufs[0].len;
}

int uv_shutdown(uv_shutdown_t *req, uv_stream_t *handle, uv_shutdown_cb cb)
{
    (void)req;
    assert(!cb);
    send_if_alive(find_accepted(handle), (struct bytes){0});
    return 0;
}

/* A simulated socket has neither an address of its own, nor options, nor a descriptor. */
int uv_tcp_bind(uv_tcp_t *handle, const struct sockaddr *addr, unsigned int flags)
{
    (void)addr;
    return uv_tcp_nodelay(handle, (int)flags);
}

int uv_tcp_keepalive(uv_tcp_t *handle, int enable, unsigned int delay)
{
    (void)delay;
    return uv_tcp_nodelay(handle, enable);
}

int uv_tcp_nodelay(uv_tcp_t *handle, int enable)
{
    (void)handle;
    (void)enable;
    return 0;
}

int uv_tcp_getsockname(const uv_tcp_t *handle, struct sockaddr *name, int *namelen)
{
    (void)handle;
    memset(name, 0, (size_t)*namelen);
    *namelen = sizeof(struct sockaddr_in);
    return 0;
}

int uv_fileno(const uv_handle_t *handle, uv_os_fd_t *fd)
{
    (void)handle;
    *fd = -1;
    return UV_EBADF;
}

bool port_socket_watch(int set, const uv_tcp_t *socket)
{
    (void)set;
    find_accepted(socket)->is_watched = true;
    return true;
}

void port_socket_unwatch(int set, const uv_tcp_t *socket)
{
    struct tcp *tcp = find_accepted(socket);
    (void)set;
    if (tcp)
        tcp->is_watched = false;
}

size_t port_socket_find_readable(int set, void **data)
{
    size_t count = 0;
    (void)set;
    for (const struct tcp *tcp = server_running()->loop.connections; tcp && count < PORT_TURN_READS; tcp = tcp->next)
        if (is_readable(tcp))
            data[count++] = tcp->socket->data;
    return count;
}

ssize_t port_socket_read(const uv_tcp_t *socket, void *to, size_t len)
{
    struct tcp *tcp = find_accepted(socket);
    const size_t taken = (size_t)number_min(len, tcp->input.len);
    if (tcp->is_reset) {
        errno = ECONNRESET;
        return -1;
    }
    if (taken > 0)
        memcpy(to, tcp->input.at, taken);
    output_consume(&tcp->input, taken);
    return (ssize_t)taken;
}

/* Only the stand-in asks. A whole wait for the disk passes in one step, before the client could send. A client that
 * runs would have sent a ping by the time of this question. */
bool port_socket_has_input(const uv_tcp_t *socket)
{
    (void)socket;
    return true;
}

size_t port_socket_unacknowledged(const uv_tcp_t *socket)
{
    (void)socket;
    return 0;
}

void port_socket_reset(const uv_tcp_t *socket)
{
    struct tcp *tcp = find_accepted(socket);
    send_if_alive(tcp, (struct bytes){0});
    tcp->is_reset = true;
}

void port_socket_refuse_waiting(const uv_tcp_t *listener)
{
    struct server *server = server_running();
    (void)listener;
    for (struct tcp *tcp; (tcp = find_queued(&server->loop)) != NULL;) {
        send_if_alive(tcp, (struct bytes){0});
        DL_DELETE(server->loop.connections, tcp);
        tcp->state = TCP_CLOSED;
    }
}
