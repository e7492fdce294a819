/*
 * port_renewal.c - looks for new certificate files in libuv's thread pool, because their file system may hang.
 *
 * A new TLS connection waits for a look that has begun after the connection, so a new revocation list counts at once.
 * One look runs at a time. While a look is overdue, connections go on with the certificates that the replica has.
 */
#include <assert.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/zk/port/port_internal.h"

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
    if (!port->closing) {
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

void zk_client_begin_tls(struct zk_client *client, struct port_tls *tls)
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
