#include "tests/sim/carrier.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "tests/sim/plant.h"
#include "tests/sim/process.h"
#include "tests/sim/server.h"
#include "tests/sim/wrap.h"

/* The client's calls of these end in mount_link.c. */
WRAP(link_send);
WRAP(link_send_urgent);
WRAP(link_load);
WRAP(link_begin_thin);
WRAP(link_queued_bytes);
WRAP(link_state);

enum { TCP_HEADER_BYTES = 52 };

struct carrier {
    struct cluster *cluster;
    unsigned end, other;
    uint32_t number; /* of the network's link; 0 during the handshake */
    struct link *link;
    uint64_t tick_us;  /* when the next tick is planned; 0: none is */
    uint64_t ahead_ms; /* A handshake may have to pause first, and the link's clock skips that time. */
};

struct carriers {
    struct carrier at[ENDS_MAX][ENDS_MAX];
    struct mail *handshake; /* Each frame is for a struct carrier. */
};

struct carriers *carriers_new(void)
{
    return mem_new(sizeof(struct carriers));
}

void carriers_free(struct carriers *carriers)
{
    for (unsigned i = 0; carriers && i < ENDS_MAX * ENDS_MAX; i++)
        link_free(carriers->at[i / ENDS_MAX][i % ENDS_MAX].link);
    free(carriers);
}

static uint64_t time_ms(const struct carrier *carrier)
{
    uint64_t until_us = 0;
    end_stalled(carrier->cluster, carrier->end, &until_us);
    return number_max(carrier->cluster->now_us, until_us) / MS + carrier->ahead_ms;
}

static bool is_open(const struct carrier *carrier)
{
    return carrier->number != 0 && network_link(carrier->cluster, carrier->end, carrier->other) == carrier->number;
}

/* --- time --- */

static void run_tick(struct cluster *cluster, struct event *event);

static void plan_tick(struct carrier *carrier, uint64_t delay_ms)
{
    const uint64_t at_us = carrier->cluster->now_us + delay_ms * MS;
    if (carrier->tick_us != 0 && carrier->tick_us <= at_us)
        return;
    carrier->tick_us = at_us;
    event_add(carrier->cluster,
              (struct event){.run = run_tick, .end = carrier->end, .other = carrier->other, .tag = at_us},
              delay_ms * MS);
}

static void run_tick(struct cluster *cluster, struct event *event)
{
    struct carrier *carrier = &cluster->carriers->at[event->end][event->other];
    if (event->tag != carrier->tick_us)
        return;
    carrier->tick_us = 0;
    if (!is_open(carrier))
        return;
    const uint64_t now_ms = time_ms(carrier);
    struct process chance_of = {.cluster = cluster}, *before = process_enter(&chance_of);
    plan_tick(carrier, number_max(link_tick(carrier->link, now_ms), now_ms + 1) - now_ms);
    process_leave(before);
}

/* --- frames --- */

static void run_frame(struct cluster *cluster, struct event *event)
{
    struct carrier *carrier = &cluster->carriers->at[event->end][event->other];
    const struct packet *frame = event->load;
    if (!is_open(carrier) || carrier->number != event->tag)
        return;
    link_receive(carrier->link, frame->bytes, frame->len, time_ms(carrier));
    plan_tick(carrier, LINK_ACK_MS);
    if (carrier->end < SERVERS_MAX)
        server_hears(cluster, carrier->end);
}

static void on_frame(void *arg, const void *frame, size_t len)
{
    const struct carrier *carrier = arg;
    struct cluster *cluster = carrier->cluster;
    struct packet *packet = packet_new(frame, len, false);
    struct event event = {.run = run_frame, .end = carrier->other, .other = carrier->end, .tag = carrier->number};
    if (is_open(carrier) && !network_is_cut(cluster, carrier->end, carrier->other)) {
        network_carry(cluster, event, packet, len + TCP_HEADER_BYTES);
        return;
    }
    if (carrier->number == 0)
        mail_add(&cluster->carriers->handshake, MAIL_MESSAGE, &cluster->carriers->at[event.end][event.other], packet);
    packet_unref(packet);
}

static void on_whole_message(void *arg, const void *message, size_t len)
{
    const struct carrier *carrier = arg;
    struct packet *packet = packet_new(message, len, false);
    network_hand_over(carrier->cluster, carrier->end, carrier->other, packet);
    packet_unref(packet);
}

static void on_opened(void *arg)
{
    (void)arg; /* The network tells the ends. */
}

static void on_ended(void *arg, int code)
{
    const struct carrier *carrier = arg;
    (void)code;
    if (is_open(carrier))
        network_lose(carrier->cluster, carrier->end, carrier->other);
}

/* --- the calls --- */

/* Two replicas keep their link's object, as the mesh does. A mount gets a new one with each connection. */
static struct carrier *prepare_end(struct cluster *cluster, unsigned end, unsigned other, enum link_side side)
{
    struct carrier *carrier = &cluster->carriers->at[end][other];
    const struct link_events events = {carrier, on_frame, on_opened, on_ended, on_whole_message, NULL, NULL};
    *carrier = (struct carrier){cluster, end, other, 0, carrier->link, 0, carrier->ahead_ms};
    if (carrier->link && end < SERVERS_MAX && other < SERVERS_MAX) {
        link_carrier_lost(carrier->link, time_ms(carrier));
    } else {
        link_free(carrier->link);
        carrier->link = link_new(side, &(struct link_keys){0}, &events);
    }
    return carrier;
}

void carrier_open(struct cluster *cluster, unsigned opener, unsigned other, uint32_t number)
{
    struct process chance_of = {.cluster = cluster}, *before = process_enter(&chance_of);
    struct carrier *client = prepare_end(cluster, opener, other, LINK_CLIENT);
    struct carrier *server = prepare_end(cluster, other, opener, LINK_REPLICA);
    for (; !cluster->carriers->handshake; client->ahead_ms += LINK_ACK_MS)
        link_tick(client->link, time_ms(client));
    for (struct mail mail; mail_take(&cluster->carriers->handshake, &mail); packet_unref(mail.packet)) {
        const struct carrier *to = mail.from;
        link_receive(to->link, mail.packet->bytes, mail.packet->len, time_ms(to));
    }
    assert(__real_link_state(client->link) == LINK_UP && __real_link_state(server->link) == LINK_UP);
    client->number = server->number = number;
    plan_tick(client, LINK_ACK_MS);
    process_leave(before);
}

void carrier_send(struct cluster *cluster, unsigned from, unsigned to, const struct packet *packet)
{
    const struct carrier *carrier = &cluster->carriers->at[from][to];
    const bool is_urgent = packet->urgent && !PLANTED(HEARTBEATS_WAIT);
    if (is_open(carrier))
        (is_urgent ? __real_link_send_urgent : __real_link_send)(carrier->link, packet->bytes, packet->len,
                                                                 time_ms(carrier));
}

struct link *carrier_link(const struct cluster *cluster, unsigned end, unsigned other)
{
    return cluster->carriers ? cluster->carriers->at[end][other].link : NULL;
}

struct link_load carrier_load(const struct cluster *cluster, unsigned end, unsigned other)
{
    const struct link *link = carrier_link(cluster, end, other);
    struct link_load load = link ? __real_link_load(link) : (struct link_load){0};
    if (link && !is_open(&cluster->carriers->at[end][other]))
        load.delay_ms = load.carrier_ms = 0;
    return load;
}

void carrier_begin_thin(const struct cluster *cluster, unsigned end, unsigned other)
{
    struct link *link = carrier_link(cluster, end, other);
    if (link)
        __real_link_begin_thin(link);
}

size_t carrier_queued_bytes(const struct cluster *cluster, unsigned end, unsigned other)
{
    const struct link *link = carrier_link(cluster, end, other);
    return link ? __real_link_queued_bytes(link) : 0;
}
