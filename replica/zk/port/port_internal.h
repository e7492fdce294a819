/*
 * port_internal.h - shared by port.c, which schedules clients, port_accept.c, which accepts them, and port_client.c,
 * which serves one connection.
 */
#ifndef PACT_ZK_PORT_INTERNAL_H
#define PACT_ZK_PORT_INTERNAL_H

#include "replica/zk/port/port.h"
#include "replica/zk/port/port_tls.h"

/*
 *     GREETING ──connect──► CONNECTING ──welcome──► CONNECTED ──► ENDING ──► freed
 *
 * A four-letter command, a refusal or an error leads from any state to ENDING. Pending output is still sent, and the
 * client is then expected to hang up.
 */
enum client_state { GREETING, CONNECTING, CONNECTED, ENDING };

struct zk_client {
    struct zk_queue queue;
    struct zk_port *port;
    struct zk_client *prev, *next;                   /* the list of all clients */
    struct zk_client *line_prev, *line_next;         /* the run queue, while `in_line` */
    struct zk_client *tls_prev, *tls_next;           /* clients with a handshake step to do, while `shakes` */
    struct zk_client *sync_prev, *sync_next;         /* clients that wait for the replica to catch up, while `syncs` */
    struct zk_client *active_prev, *active_next;     /* clients that the next tick visits, while `active` */
    struct zk_client *stranger_prev, *stranger_next; /* clients without a session, while `is_stranger` */
    struct zk_client *sasl_prev, *sasl_next;         /* clients with a SASL token to check */
    uv_tcp_t socket;                                 /* libuv only writes to it. Reading is driven by port.epoll. */
    enum client_state state;
    bool in_line, shakes, syncs, active, reading, writing, hung_up, closing;
    bool is_stranger;
    bool awaits_check;     /* The client is in port.unchecked, or its token is being checked. */
    void *exchange;        /* the SASL exchange between two steps: see struct auth_step */
    bool is_known;         /* The host's `connect` was called for this client. */
    bool spoke;            /* The client has sent something since the last tick. */
    bool has_read_only;    /* The connect request had the readOnly field, so the reply must have it too. */
    uint64_t give_up_ms;   /* the deadline for closing, in GREETING, in ENDING, or after hung_up */
    struct tls_link *tls;  /* NULL without TLS */
    uint64_t renewal;      /* the number of the look at the certificate files that the client waits for, or 0 */
    struct output subject; /* as in zk_client_subject */
    struct output input;   /* The bytes from `taken` on are not processed yet. */
    size_t taken;
    size_t to_skip;        /* bytes of an oversized request that have yet to arrive */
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
    struct port_tls *tls; /* NULL without TLS */
    bool accepts_later;
};

struct zk_port {
    struct zk_common common;
    struct zk_listener listeners[PORT_LISTENERS];
    size_t listener_count;
    uv_timer_t tick;
    uv_idle_t idle; /* runs while TLS handshakes are pending */
    uv_poll_t poll; /* fires when any client's socket is readable */
    int epoll;      /* contains the clients' sockets, and is watched by `poll` */
    struct zk_client *clients, *line, *shaking, *syncing, *active;
    struct zk_client *strangers; /* clients without a session, oldest first; a full port closes these */
    struct zk_client *unchecked; /* clients whose SASL tokens wait, oldest first */
    struct sasl_check *check;    /* the token that a thread is checking, or NULL */
    struct firing *firing;       /* the undelivered events of the last entry, or NULL */
    struct zk_client *leaving;   /* closed clients that await cleanup, linked by line_prev and line_next */
    size_t count, max;           /* the number of clients; `max` leaves descriptors for other uses */
    uint64_t told_full_ms;       /* when a full port was last logged */
    uint64_t until_ns;           /* the deadline of this turn */
    size_t accepted;             /* connections accepted in this turn */
    struct renewal *renewal;     /* the look at the certificate files that a thread is doing, or NULL */
    uint64_t renewals;           /* the number of such looks that have begun */
    struct abandoned *abandoned; /* SASL exchanges of closed clients, which a thread has yet to end */
    bool closing;
    unsigned handles;      /* the port's own open libuv handles */
    char input[64 * 1024]; /* the read buffer that all clients share */
};

/* Accepts a new connection. Closes it again if accepting fails or there is no room. */
void zk_client_accept(struct zk_listener *listener);
void zk_client_set_stranger(struct zk_client *client, bool is_stranger);
/* Lets new TLS clients go on if the look at the certificate files is overdue. Call it at every tick. */
void zk_port_tick_renewal(struct zk_port *port);
/* Starts to wait for the connect request of an accepted client. */
void zk_client_begin(struct zk_client *client);
/* Serves a client for one turn, and adds to the counts of requests and bytes. Returns true if work is left. */
bool zk_client_run(struct zk_client *client, size_t *requests, size_t *bytes);
/* Schedules the next step of the client's TLS handshake. */
void zk_client_shake(struct zk_client *client);
/* Reads from the client's socket, which is readable. */
void zk_client_read(struct zk_client *client);
/* Continues the handshake, or decrypts the received bytes. */
void zk_client_read_tls(struct zk_client *client);
/*
 * Closes a client and tells the host at once. Its watches and socket are released in later turns, because many clients
 * may close together.
 */
void zk_client_close(struct zk_client *client);
/* Does one step of that cleanup. Returns true when the cleanup is finished. */
bool zk_client_leave(struct zk_client *client);
/* A client is active from any input or output until zk_client_rest, and also while it has a deadline. */
void zk_client_set_active(struct zk_client *client, bool active);
/* Frees the empty buffers of an idle client, and marks it as inactive. */
void zk_client_rest(struct zk_client *client);
/* The first function schedules the check of a queued SASL token. The second ends an exchange when the client closes.
 * Both are in port_sasl.c. */
void zk_client_check_token(struct zk_client *client);
void zk_client_abandon_sasl(struct zk_client *client);
/* Answers a four-letter command. It is defined in port_words.c. */
void zk_client_answer_word(struct zk_client *client, const void *word);
void zk_port_free_if_closed(struct zk_port *port);

#endif
