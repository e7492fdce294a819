#include "proto/net/endpoint.h"
#include "proto/net/link/frame.h"
#include "proto/net/port.h"
#include "proto/net/sp.h"

#include <stdio.h>
#include <stdlib.h>

enum { FRAMES_PER_RUN = 256 }; /* so that a busy replica does not keep the caller for ever */

struct dial {
    struct link_events events;
    struct link *link;
    struct sp *sp;
    struct endpoint endpoint;
    uint64_t last_frame_ms; /* or when it was last connected anew */
    bool silent;            /* the link went down as nothing came */
};

static void on_dial_send(void *arg, const void *frame, size_t len)
{
    const struct dial *dial = arg;
    sp_send(dial->sp, &route_request, frame, len); /* what is lost shows as a gap, or as an end of connection */
}

static void on_dial_up(void *arg)
{
    const struct dial *dial = arg;
    dial->events.up(dial->events.arg);
}

static void on_dial_down(void *arg, int code)
{
    struct dial *dial = arg;
    dial->silent = code == ERR_UNREACHABLE;
    dial->events.down(dial->events.arg, code);
}

static void on_dial_message(void *arg, const void *message, size_t len)
{
    const struct dial *dial = arg;
    dial->events.message(dial->events.arg, message, len);
}

static const uint8_t *on_dial_cluster(void *arg)
{
    const struct dial *dial = arg;
    return dial->events.cluster != NULL ? dial->events.cluster(dial->events.arg) : NULL;
}

/* --- what its endpoint needs --- */

static int connect_dial(void *arg, const struct address *address, char *text, size_t text_len)
{
    (void)text, (void)text_len; /* whether it can be reached shows later */
    sp_connect(arg, address);
    return ERR_OK;
}

static void disconnect_dial(void *arg)
{
    sp_disconnect(arg);
}

static bool is_dial_connected(void *arg)
{
    return sp_connected(arg);
}

static uint64_t dial_refusals(void *arg)
{
    return sp_refusals(arg);
}

/* --- opening and closing --- */

int dial_open(const char *address, const struct link_keys *keys, const struct link_events *events, struct dial **to,
              char *text, size_t text_len)
{
    struct dial *dial = calloc(1, sizeof *dial);
    if (dial == NULL)
        return error_say(ERR_TOO_MANY, text, text_len, "no memory");
    dial->events = *events;
    int err = sp_open(SP_REQ, &dial->sp, text, text_len);
    if (err != ERR_OK)
        goto no_socket;
    const struct endpoint_socket socket = {dial->sp, connect_dial, disconnect_dial, is_dial_connected, dial_refusals};
    err = endpoint_open(&dial->endpoint, &socket, address, text, text_len);
    if (err != ERR_OK)
        goto no_link;
    dial->link = link_new(
        LINK_CLIENT, keys,
        &(struct link_events){dial, on_dial_send, on_dial_up, on_dial_down, on_dial_message, NULL, on_dial_cluster});
    if (dial->link == NULL) {
        snprintf(text, text_len, "%s: out of memory", address);
        err = ERR_TOO_MANY;
        goto no_link;
    }
    *to = dial;
    return ERR_OK;

no_link:
    sp_close(dial->sp);
no_socket:
    free(dial);
    return err;
}

void dial_close(struct dial *dial)
{
    if (dial == NULL)
        return;
    link_close(dial->link, dial->last_frame_ms);
    link_free(dial->link);
    endpoint_close(&dial->endpoint);
    sp_close(dial->sp);
    free(dial);
}

int dial_fd(const struct dial *dial)
{
    return sp_fd(dial->sp);
}

bool dial_was_refused(const struct dial *dial)
{
    return sp_refusals(dial->sp) > 0;
}

struct link *dial_link(struct dial *dial)
{
    return dial->link;
}

/* Receives what there is, up to a limit; true: there may be more. A connection made or lost takes the link with it. */
static bool drain_dial(struct dial *dial, uint64_t now_ms)
{
    for (size_t i = 0; i < FRAMES_PER_RUN; i++) {
        struct route route;
        const uint8_t *frame;
        size_t len;
        const enum sp_event event = sp_next(dial->sp, &route, &frame, &len);
        if (event == SP_NOTHING)
            return false;
        if (event != SP_FRAME) {
            link_set_disconnected(dial->link, event == SP_DOWN);
            link_carrier_lost(dial->link, now_ms);
            continue;
        }
        dial->last_frame_ms = now_ms;
        link_receive(dial->link, frame, len, now_ms);
    }
    return true;
}

uint64_t dial_run(struct dial *dial, uint64_t now_ms)
{
    const bool more = drain_dial(dial, now_ms);
    const uint64_t next_ms = link_tick(dial->link, now_ms);
    /* A connection that only seems to live, as the other host is gone: a new one, by a new endpoint. */
    if (dial->silent && now_ms - dial->last_frame_ms >= LINK_HANDSHAKE_MS) {
        endpoint_renew(&dial->endpoint);
        dial->last_frame_ms = now_ms;
    }
    dial->silent = false;
    endpoint_tend(&dial->endpoint);
    const uint64_t retry_ms =
        dial->endpoint.state == ENDPOINT_CONNECTS ? sp_tend(dial->sp, now_ms) : now_ms + SP_RECONNECT_MS;
    return more ? now_ms : retry_ms < next_ms ? retry_ms : next_ms;
}
