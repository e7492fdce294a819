#include "proto/net/endpoint.h"

#include <stdio.h>

static int connect_first(struct endpoint *endpoint, char *text, size_t text_len)
{
    const struct endpoint_socket *socket = &endpoint->socket;
    struct addresses all;
    endpoint->refusals = socket->refusals(socket->arg);
    int err = address_resolve_until(endpoint->name, ADDRESS_NO_WAIT, &all);
    endpoint->state = err == ERR_BUSY ? ENDPOINT_RESOLVING : ENDPOINT_NO_ADDRESS;
    if (err == ERR_BUSY)
        return ERR_OK;
    if (err != ERR_OK) {
        address_explain(endpoint->name, err, text, text_len);
        return err;
    }
    endpoint->at = all.list[0];
    endpoint->has_others = all.count > 1;
    err = socket->connect(socket->arg, &endpoint->at, text, text_len);
    if (err == ERR_OK)
        endpoint->state = ENDPOINT_CONNECTS;
    return err;
}

int endpoint_open(struct endpoint *endpoint, const struct endpoint_socket *socket, const char *name, char *text,
                  size_t text_len)
{
    *endpoint = (struct endpoint){.socket = *socket};
    snprintf(endpoint->name, sizeof endpoint->name, "%s", name);
    return connect_first(endpoint, text, text_len);
}

static bool is_connected(const struct endpoint *endpoint)
{
    return endpoint->socket.connected(endpoint->socket.arg);
}

void endpoint_close(const struct endpoint *endpoint)
{
    if (endpoint->has_others && !is_connected(endpoint))
        address_put_last(endpoint->name, &endpoint->at);
}

void endpoint_renew(struct endpoint *endpoint)
{
    char text[256];
    if (endpoint->state == ENDPOINT_CONNECTS) {
        endpoint->socket.disconnect(endpoint->socket.arg);
        address_put_last(endpoint->name, &endpoint->at);
    }
    connect_first(endpoint, text, sizeof text);
}

void endpoint_tend(struct endpoint *endpoint)
{
    const bool is_refused = endpoint->has_others && !is_connected(endpoint) &&
                            endpoint->socket.refusals(endpoint->socket.arg) != endpoint->refusals;
    if (endpoint->state != ENDPOINT_CONNECTS || is_refused)
        endpoint_renew(endpoint);
}
