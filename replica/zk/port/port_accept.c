/*
 * port_accept.c - accepts the connections of ZooKeeper clients.
 *
 * A new TLS connection waits for a look at the certificate files that has begun after the connection, so a new
 * revocation list counts at once. One look at a time runs in libuv's thread pool, because the file system may hang.
 * While a look is overdue, connections go on with the certificates that the replica has.
 */
#include <arpa/inet.h>
#include <assert.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/os/descriptors.h"
#include "replica/zk/port/port_internal.h"

enum { KEEP_ALIVE_S = 60, TELL_FULL_MS = 60000 };

static void name_client(struct zk_client *client)
{
    struct sockaddr_storage at = {0};
    int len = sizeof at;
    uv_tcp_getpeername(&client->socket, (struct sockaddr *)&at, &len);
    const struct sockaddr_in *four = (const struct sockaddr_in *)&at;
    const struct sockaddr_in6 *six = (const struct sockaddr_in6 *)&at;
    if (at.ss_family == AF_INET)
        uv_ip4_name(four, client->address, sizeof client->address);
    else if (IN6_IS_ADDR_V4MAPPED(&six->sin6_addr))
        uv_inet_ntop(AF_INET, &six->sin6_addr.s6_addr[12], client->address, sizeof client->address);
    else
        uv_ip6_name(six, client->address, sizeof client->address);
    client->number = ntohs(at.ss_family == AF_INET ? four->sin_port : six->sin6_port);
    snprintf(client->queue.peer, sizeof client->queue.peer, "%s:%u", client->address, client->number);
}

const char *zk_client_address(const struct zk_client *client)
{
    return client->address;
}

uint16_t zk_client_port(const struct zk_client *client)
{
    return client->number;
}

struct bytes zk_client_subject(const struct zk_client *client)
{
    return (struct bytes){client->subject.at, client->subject.len};
}

/* --- the look at the certificate files --- */

/* Ticks are counted, so that a time in which the whole process stood still does not count. */
enum { OVERDUE_TICKS = 2000 / PORT_TICK_MS };

struct renewal {
    uv_work_t work;
    struct zk_port *port;
    struct port_tls *tls;
    unsigned ticks; /* Only the loop uses it. The thread fills in the rest. */
    enum port_tls_renewal result;
    char why[400];
};

static void begin_handshake(struct zk_client *client, const struct port_tls *tls)
{
    client->renewal = 0;
    client->tls = tls_link_new(tls);
    zk_client_begin(client);
}

/* Lets the clients go on that wait for a look up to this number. Returns whether others still wait. */
static bool release_clients(const struct renewal *renewal, uint64_t number)
{
    struct zk_client *client, *next;
    bool others_wait = false;
    DL_FOREACH_SAFE2(renewal->port->strangers, client, next, stranger_next)
    {
        if (client->renewal > number)
            others_wait = true;
        else if (client->renewal != 0)
            begin_handshake(client, renewal->tls);
    }
    return others_wait;
}

static void tell_result(const struct renewal *renewal)
{
    const struct zk_host *host = renewal->port->common.host;
    char text[512];
    switch (renewal->result) {
    case PORT_TLS_SAME:
        break;
    case PORT_TLS_RENEWED:
        host->tell(host->arg, ZK_NEWS_PORT, "reloaded the certificates for ZooKeeper clients");
        break;
    case PORT_TLS_BROKEN:
        snprintf(text, sizeof text, "%s: the certificates for ZooKeeper's clients stay as they were", renewal->why);
        host->tell(host->arg, ZK_NEWS_FAULT, text);
        break;
    }
}

static void begin_renewal(struct zk_port *port, struct port_tls *tls);

static void on_renewal_work(uv_work_t *work)
{
    struct renewal *renewal = work->data;
    renewal->result = port_tls_renew(renewal->tls, renewal->why, sizeof renewal->why);
    OPENSSL_thread_stop(); /* The pool's threads outlive OpenSSL's cleanup at exit. */
}

static void on_renewal_done(uv_work_t *work, int status)
{
    struct renewal *renewal = work->data;
    struct zk_port *port = renewal->port;
    (void)status;
    port->renewal = NULL;
    if (port->stage != PORT_CLOSED) {
        tell_result(renewal);
        if (release_clients(renewal, port->renewals))
            begin_renewal(port, renewal->tls);
    }
    free(renewal);
    zk_port_free_if_closed(port);
}

static void begin_renewal(struct zk_port *port, struct port_tls *tls)
{
    struct renewal *renewal = port->renewal = mem_new(sizeof *renewal);
    renewal->work.data = renewal;
    renewal->port = port;
    renewal->tls = tls;
    port->renewals++;
    const int failed = uv_queue_work(port->tick.loop, &renewal->work, on_renewal_work, on_renewal_done);
    assert(!failed);
}

static void begin_tls(struct zk_client *client, struct port_tls *tls)
{
    struct zk_port *port = client->port;
    assert(client->is_stranger);
    client->renewal = port->renewals + 1;
    if (!port->renewal)
        begin_renewal(port, tls);
    else if (port->renewal->ticks >= OVERDUE_TICKS)
        begin_handshake(client, tls);
}

void zk_port_tick_renewal(struct zk_port *port)
{
    const struct zk_host *host = port->common.host;
    if (!port->renewal || ++port->renewal->ticks != OVERDUE_TICKS)
        return;
    host->tell(
        host->arg, ZK_NEWS_FAULT,
        "reading the certificate files takes too long: the certificates for ZooKeeper's clients stay as they were");
    release_clients(port->renewal, UINT64_MAX);
}

/* --- accepting --- */

/* Logs that the port is full, at most once in TELL_FULL_MS, because refused clients keep reconnecting. */
static void tell_full(struct zk_port *port)
{
    const struct zk_host *host = port->common.host;
    const uint64_t now_ms = uv_now(port->tick.loop);
    const bool is_full = port->count > port->max; /* Otherwise mounts have taken the descriptors. */
    char text[256];
    if (port->told_full_ms && now_ms - port->told_full_ms < TELL_FULL_MS)
        return;
    port->told_full_ms = now_ms;
    snprintf(text, sizeof text, "%zu of ZooKeeper's clients are connected, and no more are taken: %s",
             is_full ? port->max : port->count - 1,
             is_full && port->max < port->max_by_files
                 ? "the replica has too little memory"
                 : "the limit of open files is too low (ulimit -n, LimitNOFILE=)");
    host->tell(host->arg, ZK_NEWS_FAULT, text);
}

void zk_client_set_stranger(struct zk_client *client, bool is_stranger)
{
    struct zk_port *port = client->port;
    if (is_stranger && !client->is_stranger)
        DL_APPEND2(port->strangers, client, stranger_prev, stranger_next);
    else if (!is_stranger && client->is_stranger)
        DL_DELETE2(port->strangers, client, stranger_prev, stranger_next);
    client->is_stranger = is_stranger;
}

static bool takes_reserve(const struct zk_client *client)
{
    uv_os_fd_t fd;
    return uv_fileno((const uv_handle_t *)&client->socket, &fd) == 0 &&
           descriptors_are_short(fd, DESCRIPTORS_LEFT_BY_ZOOKEEPER);
}

/* If the port is full, the oldest connection without a session is closed. That may be the new one. */
void zk_client_accept(struct zk_listener *listener)
{
    struct zk_port *port = listener->port;
    struct zk_client *client = mem_new(sizeof *client);
    client->port = port;
    client->queue.common = &port->common;
    client->queue.watcher.owner = client;
    int failed = uv_tcp_init(port->tick.loop, &client->socket);
    assert(!failed);
    client->socket.data = client;
    port->count++;
    DL_APPEND(port->clients, client);
    const bool accepted = uv_accept((uv_stream_t *)&listener->socket, (uv_stream_t *)&client->socket) == 0;
    zk_client_set_stranger(client, true);
    if (!accepted) {
        zk_client_close(client);
    } else if (port->count > port->max || takes_reserve(client)) {
        tell_full(port);
        zk_client_close(port->strangers);
    }
    if (client->closing)
        return;
    uv_tcp_nodelay(&client->socket, 1);
    uv_tcp_keepalive(&client->socket, 1, KEEP_ALIVE_S);
    name_client(client);
    client->since_ms = uv_now(port->tick.loop);
    if (listener->tls)
        begin_tls(client, listener->tls);
    else
        zk_client_begin(client);
}
