/* port_internal.h - between port.c, which has the line of clients, port_accept.c, where they come from, and
 * port_client.c, which has one of them. */
#ifndef PACT_ZK_PORT_INTERNAL_H
#define PACT_ZK_PORT_INTERNAL_H

#include "replica/zk/port.h"
#include "replica/zk/port_tls.h"

/* GREETING ──connect──► CONNECTING ──welcome──► CONNECTED ──► ENDING ──► freed
 * A word, a refusal and whatever goes wrong lead from any of them to ENDING: what is written is still sent, then the
 * client is to hang up. */
enum client_state { GREETING, CONNECTING, CONNECTED, ENDING };

struct zk_client {
    struct zk_queue queue;
    struct zk_port *port;
    struct zk_client *prev, *next;                   /* all */
    struct zk_client *line_prev, *line_next;         /* those that have something to do, while in_line */
    struct zk_client *tls_prev, *tls_next;           /* those with a step of their handshake to do, while shakes */
    struct zk_client *sync_prev, *sync_next;         /* those that wait until the replica is level, while syncs */
    struct zk_client *active_prev, *active_next;     /* those that the next tick looks at, while active */
    struct zk_client *stranger_prev, *stranger_next; /* those without a session, while is_stranger */
    uv_tcp_t socket;                                 /* for writing; it is read from when port.epoll says so */
    enum client_state state;
    bool in_line, shakes, syncs, active, reading, writing, hung_up, closing;
    bool is_stranger;
    bool is_known;         /* the host has been told of it */
    bool spoke;            /* since the last tick */
    bool has_read_only;    /* as its greeting has: the answer must have it, too */
    uint64_t give_up_ms;   /* GREETING, ENDING, hung_up: when it is closed at the latest */
    struct tls_link *tls;  /* between the socket and input, output; NULL: nothing is */
    struct output subject; /* as in zk_client_subject */
    struct output input;   /* from `taken` on it has not been looked at */
    size_t taken;
    struct output sending; /* what the kernel has not taken yet, while `writing` */
    uv_write_t write;
    uv_shutdown_t shutdown;
    char address[48];
    uint16_t number; /* the client's port */
    uint32_t timeout_ms;
    uint64_t since_ms; /* when it connected */
    void *data;
};

struct zk_listener {
    struct zk_port *port;
    uv_tcp_t socket;
    struct port_tls *tls; /* NULL: its clients do not speak it */
    bool accepts_later;
};

struct zk_port {
    struct zk_common common;
    struct zk_listener listeners[PORT_LISTENERS];
    size_t listener_count;
    uv_timer_t tick;
    uv_idle_t idle; /* runs while somebody shakes hands */
    uv_poll_t poll; /* … and this while somebody can be read from: it stands for all of them */
    int epoll;      /* what it watches, and what watches their sockets */
    struct zk_client *clients, *line, *shaking, *syncing, *active;
    struct zk_client *strangers; /* the oldest first: a full port ends these to make room */
    struct firing *firing;       /* what is still to be told of the newest entry; NULL: nothing */
    struct zk_client *leaving;   /* closed but for their sockets, in a line like that of `line` */
    size_t count, max;           /* clients, as many as leave descriptors for others */
    uint64_t told_full_ms;       /* when it was last told that these are too few */
    uint64_t until_ns;           /* this turn */
    size_t accepted;             /* in this turn */
    bool closing;
    unsigned handles;      /* open ones of the port itself */
    char input[64 * 1024]; /* of whoever reads */
};

/* A new connection; closes it if that is all one can do. */
void zk_client_accept(struct zk_listener *listener);
void zk_client_set_stranger(struct zk_client *client, bool is_stranger);
/* It is accepted: waits for its greeting. */
void zk_client_begin(struct zk_client *client);
/* One turn of a client. Adds to what was served and sent. True: it has more to do. */
bool zk_client_run(struct zk_client *client, size_t *requests, size_t *bytes);
/* A step of the handshake can be done: it is, when it is this client's turn. */
void zk_client_shake(struct zk_client *client);
/* Its socket has something to be read. */
void zk_client_read(struct zk_client *client);
/* Goes on with the handshake, or deciphers what has come. */
void zk_client_read_tls(struct zk_client *client);
/* To its owner it is gone at once. Its watches and its socket go in the next turns: many may end together. */
void zk_client_close(struct zk_client *client);
/* A step of the latter. True: it is done with. */
bool zk_client_leave(struct zk_client *client);
/* A client is active from anything it says or is sent until it rests, and while it has a time limit. */
void zk_client_set_active(struct zk_client *client, bool active);
/* It has been quiet for a while: gives up the room that it had for more, and is no longer active. */
void zk_client_rest(struct zk_client *client);
/* port_words.c: answers a word of four letters. */
void zk_client_answer_word(struct zk_client *client, const void *word);
void zk_port_free_if_closed(struct zk_port *port);

#endif
