/* network.h - links between the ends of a cluster. A link is FIFO and without gaps while it lasts, as the mesh and the
 * ports make it of frames that carry the link's id and a number: frames of another link are dropped, after a gap the
 * link is reset, and a link that has been silent for long is down. Both ends learn of each by themselves, at different
 * times, or one of them never. */
#ifndef PACT_SIM_NETWORK_H
#define PACT_SIM_NETWORK_H

#include "tests/sim/cluster.h"

/* An encoded message. */
struct packet {
    unsigned refs;
    bool urgent; /* may overtake others on its link */
    size_t len;
    uint8_t bytes[];
};

struct packet *packet_new(const void *message, size_t len, bool urgent); /* copies the message */
void packet_unref(struct packet *packet);                                /* NULL is allowed */

/* Something that has arrived at a process and is not read yet. A mailbox is a list of these, NULL if it is empty. */
enum mail_kind { MAIL_UP, MAIL_DOWN, MAIL_MESSAGE };
struct mail {
    struct mail *prev, *next;
    enum mail_kind kind;
    void *from;            /* the receiver's own record of the link */
    struct packet *packet; /* counted; NULL but for MAIL_MESSAGE */
};

void mail_add(struct mail **box, enum mail_kind kind, void *from, struct packet *packet);
/* Takes the oldest mail, with its count of the packet. Returns false if there is none. */
bool mail_take(struct mail **box, struct mail *taken);
void mail_discard(struct mail **box, const void *from);

struct network_config {
    uint64_t delay_us, jitter_us;
    uint64_t silence_us;     /* a silent link is down after this */
    unsigned loss_per_10000; /* of packets, each the end of a link */
    unsigned duplicate_per_mille;
};

struct network *network_new(struct cluster *cluster);
void network_free(struct network *network);
struct network_config *network_config(struct cluster *cluster);

/* Takes the packet over. Nothing if the link is down. */
void network_send(struct cluster *cluster, unsigned from, unsigned to, struct packet *packet);
/* Returns whether the link is up at both ends, neither end is stalled, and all that is sent arrives within the time. */
bool network_flows(const struct cluster *cluster, unsigned from, unsigned to, uint64_t within_us);
bool network_up(const struct cluster *cluster, unsigned end, unsigned other);
/* This end resets the link. It is not told; the other end learns it. */
void network_drop(struct cluster *cluster, unsigned end, unsigned other);
/* The same, but the other end first gets all that was sent. */
void network_close(struct cluster *cluster, unsigned end, unsigned other);
/* All links of an end are gone, with the end itself. */
void network_end_dies(struct cluster *cluster, unsigned end);
/* Servers connect with each other by themselves. A mount asks for its link; it comes up, or never. */
void network_dial(struct cluster *cluster, unsigned from, unsigned to);
void network_end_lives(struct cluster *cluster, unsigned end);
/* From that moment on nobody hears from a stalled end. */
void network_end_stalls(struct cluster *cluster, unsigned end);

/* --- for carrier.c --- */

uint32_t network_link(const struct cluster *cluster, unsigned end, unsigned other); /* its number; 0: it is down */
/* Lets the event happen, with the packet as its load, when so many bytes have come from event.other to event.end. */
void network_carry(struct cluster *cluster, struct event event, struct packet *packet, size_t bytes);
void network_hand_over(struct cluster *cluster, unsigned end, unsigned other, struct packet *packet);
void network_lose(struct cluster *cluster, unsigned end, unsigned other); /* This end finds the link down. */

/* --- faults --- */

void network_cut(struct cluster *cluster, unsigned from, unsigned to, bool cut); /* one way */
void network_clog(struct cluster *cluster, unsigned from, unsigned to, uint64_t for_us);
/* Makes a way late. The link stays up, and its end arrives after the messages that are on their way. */
struct lateness {
    uint64_t latency_us;
    uint64_t rate; /* Bytes a second. A message holds up the later ones for its size, except those that are urgent. */
    uint64_t until_us;
};
void network_delay(struct cluster *cluster, unsigned from, unsigned to, struct lateness lateness);
/* Limits a way to so many bytes a second. What is sent faster waits in a queue. */
void network_narrow(struct cluster *cluster, unsigned from, unsigned to, uint64_t rate);
bool network_is_cut(const struct cluster *cluster, unsigned from, unsigned to);

/* --- what the network calls: server_links.c, mount_link.c --- */

void server_link(struct cluster *cluster, unsigned server, unsigned other, bool up);
void server_receive(struct cluster *cluster, unsigned server, unsigned other, struct packet *packet);
void server_hears(struct cluster *cluster, unsigned server); /* A frame has come, perhaps without a message. */
void mount_link(struct cluster *cluster, unsigned mount, unsigned server, bool up);
void mount_receive(struct cluster *cluster, unsigned mount, unsigned server, struct packet *packet);
bool server_accepts(const struct cluster *cluster, unsigned server, unsigned other); /* a link from that end */
bool end_alive(const struct cluster *cluster, unsigned end);

#endif
