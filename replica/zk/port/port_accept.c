/* port_accept.c - accepts the connections of ZooKeeper clients. */
#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>
#include <utlist.h>

#include "proto/base/memory.h"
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

/* Logs that the port is full, at most once in TELL_FULL_MS, because refused clients keep reconnecting. */
static void tell_full(struct zk_port *port)
{
    const struct zk_host *host = port->common.host;
    const uint64_t now_ms = uv_now(port->tick.loop);
    char text[256];
    if (port->told_full_ms && now_ms - port->told_full_ms < TELL_FULL_MS)
        return;
    port->told_full_ms = now_ms;
    snprintf(text, sizeof text,
             "%zu of ZooKeeper's clients are connected, and no more are taken: the limit of open files is too low "
             "(ulimit -n, LimitNOFILE=)",
             port->max);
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
    } else if (port->count > port->max) {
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
        zk_client_begin_tls(client, listener->tls);
    else
        zk_client_begin(client);
}
