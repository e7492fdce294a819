/*
 * port_sasl.c - checks SASL tokens in libuv's thread pool, because Kerberos reads and writes files. Only one check runs
 * at a time, so that the pool's other threads stay free for the replica. An abandoned exchange is ended there too,
 * because the libraries may need a lock that a hanging check holds.
 */
#include <assert.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "replica/zk/port/port_internal.h"

struct abandoned {
    struct abandoned *next;
    void *exchange;
};

struct sasl_check {
    uv_work_t work;
    struct zk_port *port;
    struct zk_client *client; /* NULL if the client was closed meanwhile */
    const struct authenticator *authenticator;
    struct auth_step step; /* It owns the exchange and a copy of the token. */
};

static void begin_check(struct zk_port *port);

static void on_check_work(uv_work_t *work)
{
    struct sasl_check *check = work->data;
    check->authenticator->step(check->authenticator, &check->step);
}

static void on_abandon_work(uv_work_t *work)
{
    struct sasl_check *check = work->data;
    check->authenticator->abandon(check->step.exchange);
    check->step.exchange = NULL;
}

static void abandon_later(struct zk_port *port, void *exchange)
{
    if (!exchange)
        return;
    struct abandoned *abandoned = mem_new(sizeof *abandoned);
    abandoned->exchange = exchange;
    LL_PREPEND(port->abandoned, abandoned);
}

static void on_check_done(uv_work_t *work, int status)
{
    struct sasl_check *check = work->data;
    struct zk_port *port = check->port;
    struct zk_client *client = check->client;
    (void)status;
    if (client) {
        client->exchange = check->step.exchange;
        client->awaits_check = false;
        zk_queue_checked(&client->queue, &check->step);
        zk_client_attend(client);
    } else {
        free(check->step.answer);
        abandon_later(port, check->step.exchange);
    }
    free((void *)(uintptr_t)check->step.token.at);
    free(check);
    port->check = NULL;
    begin_check(port);
    zk_port_free_if_closed(port);
}

static void queue_check(struct zk_port *port, struct zk_client *client, struct auth_step step, uv_work_cb work)
{
    struct sasl_check *check = port->check = mem_new(sizeof *check);
    check->work.data = check;
    check->port = port;
    check->client = client;
    check->authenticator = port->common.host->policy.sasl;
    check->step = step;
    const int failed = uv_queue_work(port->tick.loop, &check->work, work, on_check_done);
    assert(!failed);
}

static void begin_abandon(struct zk_port *port)
{
    struct abandoned *abandoned = port->abandoned;
    if (port->check || !abandoned)
        return;
    port->abandoned = abandoned->next;
    queue_check(port, NULL, (struct auth_step){.exchange = abandoned->exchange}, on_abandon_work);
    free(abandoned);
}

static void begin_check(struct zk_port *port)
{
    struct bytes token;
    begin_abandon(port);
    while (!port->check && port->unchecked) {
        struct zk_client *client = port->unchecked;
        DL_DELETE2(port->unchecked, client, sasl_prev, sasl_next);
        client->awaits_check = zk_queue_token(&client->queue, &token);
        if (!client->awaits_check)
            continue;
        token.at = mem_copy(token.at, token.len);
        queue_check(port, client, (struct auth_step){.exchange = client->exchange, .token = token}, on_check_work);
        client->exchange = NULL;
    }
}

void zk_client_check_token(struct zk_client *client)
{
    if (client->awaits_check || !client->queue.checking)
        return;
    client->awaits_check = true;
    DL_APPEND2(client->port->unchecked, client, sasl_prev, sasl_next);
    begin_check(client->port);
}

void zk_client_abandon_sasl(struct zk_client *client)
{
    struct zk_port *port = client->port;
    if (port->check && port->check->client == client)
        port->check->client = NULL;
    else if (client->awaits_check)
        DL_DELETE2(port->unchecked, client, sasl_prev, sasl_next);
    abandon_later(port, client->exchange);
    begin_abandon(port);
    client->exchange = NULL;
    client->awaits_check = false;
}
