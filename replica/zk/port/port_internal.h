/*
 * port_internal.h - shared by port.c, which schedules clients, port_accept.c, which accepts them, and port_client.c,
 * which serves one connection.
 */
#ifndef PACT_ZK_PORT_INTERNAL_H
#define PACT_ZK_PORT_INTERNAL_H

#include <utlist.h>

#include "replica/zk/lease.h"
#include "replica/zk/port/port.h"
#include "replica/zk/port/port_socket.h"
#include "replica/zk/port/port_tls.h"

/*
 *     GREETING ──connect──► CONNECTING ──welcome──► CONNECTED ──► ENDING ──► freed
 *
 * A four-letter command, a refusal or an error leads from any state to ENDING. Pending output is still sent, and the
 * client is then expected to hang up.
 */
enum client_state { GREETING, CONNECTING, CONNECTED, ENDING };

/* What must happen before the buffers of a client can be freed. HOLDING_ENDED is final. */
enum holding {
    HOLDING_FOR_REPLICA, /* The replica must answer the requests, if there are any. */
    HOLDING_FOR_CLIENT,  /* The client must read its output, or send the rest of a frame or of a handshake. */
    HOLDING_FOR_ROOM,    /* A large frame or a large reply needs memory. */
    HOLDING_ENDED,       /* The client is closed, or will be closed in its next turn. */
    HOLDINGS
};

enum { SIZE_CLASSES = 32 }; /* Class N has the holders of at least 2^N bytes, and of less than twice that. */

/* A client's part of the port's memory: see port_memory.c. */
struct holder {
    enum holding state;
    size_t bytes;
    uint64_t moved;                            /* bytes that were read from the socket or given to it */
    uint64_t mark;                             /* the bytes that had been transferred when `slow_ticks` began */
    unsigned slow_ticks;                       /* ticks in HOLDING_FOR_CLIENT without enough progress */
    struct zk_client *class_prev, *class_next; /* in its size class, unless it has no bytes or has ended */
    struct zk_client *room_prev, *room_next;   /* in port_memory.waiting, in HOLDING_FOR_ROOM */
};

struct port_memory {
    size_t limit, held[HOLDINGS]; /* bytes */
    struct zk_client *classes[SIZE_CLASSES];
    struct zk_client *waiting; /* oldest first */
    bool serves_newest;        /* The next room goes to the client that has waited least. */
};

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
    struct holder holder;
    struct zk_lease lease;
    uint64_t replies;      /* queue.counts.answered, as far as the lease knows */
    uint64_t last_request; /* in PORT_DRAINING: the limit for queue.counts.received */
    bool in_line, shakes, syncs, active, reading, writing, hung_up, closing;
    bool is_stranger;
    bool awaits_check;     /* The client is in port.unchecked, or its token is being checked. */
    void *exchange;        /* the SASL exchange between two steps: see struct auth_step */
    bool is_known;         /* The host's `connect` was called for this client. */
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
    uint64_t since_ms;   /* when it connected */
    uint64_t greeted_ms; /* when its connect request was read, by the clock of the lease */
    void *data;
};

struct zk_listener {
    struct zk_port *port;
    uv_tcp_t socket;
    struct port_tls *tls; /* NULL without TLS */
    bool accepts_later;
};

enum port_stage { PORT_SERVING, PORT_DRAINING, PORT_CLOSED }; /* A port never goes back. */

struct zk_port {
    struct zk_common common;
    struct port_memory memory;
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
    size_t count, max;           /* the number of clients; `max` leaves memory and descriptors for other uses */
    size_t max_by_files;         /* what `max` would be with unlimited memory */
    uint64_t told_full_ms;       /* when a full port was last logged */
    uint64_t until_ns;           /* the deadline of this turn */
    size_t accepted;             /* connections accepted in this turn */
    struct renewal *renewal;     /* the look at the certificate files that a thread is doing, or NULL */
    uint64_t renewals;           /* the number of such looks that have begun */
    struct abandoned *abandoned; /* SASL exchanges of closed clients, which a thread has yet to end */
    enum port_stage stage;
    bool reports_soon;     /* Some output waits for a report that must not wait for the tick. */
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

/* Puts the client into the run queue. zk_client_attend also counts its memory. */
static inline void zk_client_schedule(struct zk_client *client)
{
    struct zk_port *port = client->port;
    if (client->in_line || client->closing)
        return;
    client->in_line = true;
    if (!port->line)
        port->common.host->wake(port->common.host->arg);
    DL_APPEND2(port->line, client, line_prev, line_next);
}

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
/* Prepares the client for PORT_DRAINING, or closes a client that has no session. */
void zk_client_drain(struct zk_client *client);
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

/* --- port_lease.c --- */

/* Returns whether the lease lets the port send to the client. */
bool zk_client_may_send(struct zk_client *client);
/* Reports the sessions of the active clients that need a report. */
void zk_port_report_sessions(struct zk_port *port);
enum lease_check {
    LEASE_RESTS, /* Nothing is due until the client speaks again. */
    LEASE_RUNS,  /* The next tick must check the lease again. */
    LEASE_ENDED, /* The connection has been reset, and the caller closes the client. */
};
/* Call it at every tick for a connected client. `now_ms` is that of clock_boot_ms. */
enum lease_check zk_client_check_lease(struct zk_client *client, uint64_t now_ms);
/* Keeps rule 6 of lease.h. Returns true if the connection has been reset, and the caller then closes the client. */
bool zk_client_reset_to_move(struct zk_client *client, uint64_t now_ms);

/* --- port_memory.c --- */

/* Sets the limit for the buffers of all clients, and the limits that follow from it. */
void zk_port_set_buffer_limit(struct zk_port *port, size_t bytes);
/* Counts the client's buffers anew. That may end this client or others, but closes none before its next turn. */
void zk_client_count_memory(struct zk_client *client);
void zk_client_set_holding(struct zk_client *client, enum holding state);
void zk_client_free_idle_buffers(struct zk_client *client);
/* Takes a closed client out of the accounts, when its buffers are freed. */
void zk_client_release_memory(struct zk_client *client);
/* Returns whether there is room for a client that waits for it. The second function then chooses that client. */
bool zk_port_has_room_to_give(const struct zk_port *port);
struct zk_client *zk_port_choose_waiting(struct zk_port *port);
/* Ends the clients that keep memory from others without using it. Call it at every tick. */
void zk_port_end_stalled(struct zk_port *port);

#endif
