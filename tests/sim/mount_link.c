/* Replaces proto/net/dial.c and link.c: a client's end of a link of the simulated network. */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "fs/client/client_internal.h"
#include "proto/base/memory.h"
#include "proto/net/port.h"
#include "tests/sim/carrier.h"
#include "tests/sim/faults.h"
#include "tests/sim/mount.h"
#include "tests/sim/network.h"
#include "tests/sim/server.h"
#include "tests/sim/view.h"
#include "tests/sim/wrap.h"

WRAP(link_send_more);
WRAP(link_send);
WRAP(link_send_urgent);
WRAP(link_state);
WRAP(link_received);
WRAP(link_trip_ms);
WRAP(link_load);
WRAP(link_begin_thin);
WRAP(link_queued_bytes);

enum { REDIAL_MS = 100 };

struct link {
    struct mount *mount;
    unsigned server;
    bool up;         /* the state that the client knows */
    unsigned untold; /* changes of the link's state that wait in the mailbox */
};

struct dial {
    struct link link;
    struct link_events events;
    struct mail *box;
    uint64_t next_ms; /* when it dials again, unless the link is up */
};

/* --- the dial --- */

int dial_open(const char *address, const struct link_keys *keys, const struct link_events *events, struct dial **dial,
              char *text, size_t text_len)
{
    struct mount *mount = (struct mount *)process_running();
    const unsigned id = (unsigned)strtoul(strrchr(address, ':') + 1, NULL, 10) - CLIENT_PORTS;
    (void)keys;
    (void)text_len;
    *text = '\0';
    assert(!mount->dials[id - 1]); /* The network has one link between two ends. */
    *dial = mount->dials[id - 1] = mem_new(sizeof **dial);
    **dial = (struct dial){.link = {.mount = mount, .server = id - 1}, .events = *events};
    return ERR_OK;
}

void dial_close(struct dial *dial)
{
    if (!dial)
        return;
    struct mount *mount = dial->link.mount;
    if (mount->dead)
        network_drop(mount->cluster, mount->process.end, dial->link.server);
    else
        network_close(mount->cluster, mount->process.end, dial->link.server);
    mail_discard(&dial->box, dial);
    mount->dials[dial->link.server] = NULL;
    free(dial);
}

static void read_mail(struct dial *dial, const struct mail *mail)
{
    struct mount *mount = dial->link.mount;
    if (mail->kind == MAIL_MESSAGE) {
        if (mount->view && dial == mount->client->dial)
            view_receives(mount->view, (struct bytes){mail->packet->bytes, mail->packet->len});
        dial->events.message(dial->events.arg, mail->packet->bytes, mail->packet->len);
        return;
    }
    dial->link.untold--;
    dial->link.up = mail->kind == MAIL_UP;
    trace(mount->cluster, "mount %u: link to %u %s", mount->index, dial->link.server + 1,
          dial->link.up ? "up" : "down");
    if (dial->link.up)
        dial->events.up(dial->events.arg);
    else
        dial->events.down(dial->events.arg, ERR_UNREACHABLE);
}

uint64_t dial_run(struct dial *dial, uint64_t now_ms)
{
    struct mount *mount = dial->link.mount;
    if (mount->dead)
        return UINT64_MAX;
    for (struct mail mail; mail_take(&dial->box, &mail); packet_unref(mail.packet))
        read_mail(dial, &mail);
    if (dial->link.up)
        return UINT64_MAX;
    if (dial->next_ms <= now_ms) {
        dial->next_ms = now_ms + REDIAL_MS;
        network_dial(mount->cluster, mount->process.end, dial->link.server);
    }
    return dial->next_ms;
}

struct link *dial_link(struct dial *dial)
{
    return &dial->link;
}

/* The network does not tell a dead replica from a far one. */
bool dial_was_refused(const struct dial *dial)
{
    (void)dial;
    return false;
}

int dial_fd(const struct dial *dial)
{
    (void)dial;
    return -1;
}

/* --- the link --- */

/* A message for a link that has ended must not be sent on the next link. */
static int transmit(const struct link *link, const void *message, size_t len, bool urgent)
{
    struct mount *mount = link->mount;
    if (link->up && link->untold == 0 && !mount->dead)
        network_send(mount->cluster, mount->process.end, link->server, packet_new(message, len, urgent));
    return link->up ? ERR_OK : ERR_UNREACHABLE;
}

int __wrap_link_send_more(struct link *link, const void *message, size_t len)
{
    return transmit(link, message, len, false);
}

int __wrap_link_send(struct link *link, const void *message, size_t len, uint64_t now_ms)
{
    (void)now_ms;
    return transmit(link, message, len, false);
}

/* Only heartbeats are urgent. */
int __wrap_link_send_urgent(struct link *link, const void *message, size_t len, uint64_t now_ms)
{
    struct mount *mount = link->mount;
    (void)now_ms;
    int code = transmit(link, message, len, true);
    if (mount->freezes && !mount->dead) {
        mount->freezes = false;
        faults_freeze(mount->cluster, mount->index);
    }
    return code;
}

enum link_state __wrap_link_state(const struct link *link)
{
    return link->up ? LINK_UP : LINK_OPENING;
}

/* Without a carrier, the network ends a silent link by itself, so one that is up counts as pinged all the time. */
uint64_t __wrap_link_received(const struct link *link)
{
    const struct link *real = carrier_link(link->mount->cluster, link->mount->process.end, link->server);
    return real ? __real_link_received(real) : link->mount->cluster->now_us;
}

size_t __wrap_link_queued_bytes(const struct link *link)
{
    return carrier_queued_bytes(link->mount->cluster, link->mount->process.end, link->server);
}

void __wrap_link_begin_thin(struct link *link)
{
    carrier_begin_thin(link->mount->cluster, link->mount->process.end, link->server);
}

struct link_load __wrap_link_load(const struct link *link)
{
    return carrier_load(link->mount->cluster, link->mount->process.end, link->server);
}

/* All replicas count as equally near. */
uint64_t __wrap_link_trip_ms(const struct link *link)
{
    (void)link;
    return 0;
}

/* --- what the network calls --- */

bool mount_server(const struct mount *mount, unsigned *server)
{
    const struct dial *dial = mount->client->dial;
    if (!dial || !dial->link.up)
        return false;
    *server = dial->link.server;
    return true;
}

void mount_link(struct cluster *cluster, unsigned mount, unsigned server, bool up)
{
    struct mount *here = cluster->mounts[mount];
    struct dial *dial = here->dials[server];
    if (!dial) { /* The client has gone on to another replica. */
        network_drop(cluster, here->process.end, server);
        return;
    }
    dial->link.untold++;
    mail_add(&dial->box, up ? MAIL_UP : MAIL_DOWN, dial, NULL);
    process_wake(&here->process, 0);
}

void mount_receive(struct cluster *cluster, unsigned mount, unsigned server, struct packet *packet)
{
    struct mount *here = cluster->mounts[mount];
    mail_add(&here->dials[server]->box, MAIL_MESSAGE, here->dials[server], packet);
    process_wake(&here->process, 0);
}
