/*
 * port.h - the port for ZooKeeper clients: sockets, frames, connect requests and four-letter commands.
 *
 * All work is done in the replica's event loop, in short turns, so that messages between replicas are not delayed.
 * Clients that have requests or pending output wait in one run queue.
 */
#ifndef PACT_ZK_PORT_H
#define PACT_ZK_PORT_H

#include <uv.h>

#include "replica/zk/queue.h"

enum {
    PORT_TURN_MS = 5,              /* the time limit of one turn */
    PORT_TURN_CLIENTS = 64,        /* connections accepted in one turn */
    PORT_TURN_READS = 512,         /* sockets read in one turn */
    PORT_TURN_REQUESTS = 1024,     /* requests served in one turn */
    PORT_TURN_BYTES = 1024 * 1024, /* bytes sent in one turn */
    PORT_CLIENT_REQUESTS = 32,     /* requests of one client before the next client is served */
    PORT_TICK_MS = 100,            /* the interval at which leases and deadlines are looked at */
    PORT_PATIENCE_MS = 10000,      /* how long a client may take to send its connect request, or to hang up */
    PORT_LINGER_MS = 500,          /* how long a client of a draining port may take to hang up */
    PORT_LISTENERS = 2,
};

struct zk_port;
struct port_tls;
struct words_figures;

/* Creates a port that does not listen yet. `host` is borrowed for the life of the port. */
struct zk_port *zk_port_new(uv_loop_t *loop, const struct zk_host *host);
/*
 * Listens at one more address, up to PORT_LISTENERS. Clients there use TLS unless `tls` is NULL. `tls` is borrowed for
 * the life of the port. Returns ERR_OK, or ERR_ACCESS, ERR_BUSY or ERR_IO with a message in `text`.
 */
int zk_port_listen(struct zk_port *port, const struct sockaddr *at, struct port_tls *tls, char *text, size_t text_len);
/* Returns the number of the TCP port with or without TLS, or 0 if there is no such listener. */
uint16_t zk_port_number(const struct zk_port *port, bool with_tls);
/* Adds the port's metrics to those that the host has filled in. */
void zk_port_count(const struct zk_port *port, struct words_figures *figures);
/* Serves clients for one turn. Returns true if work is left. */
bool zk_port_run(struct zk_port *port);
/*
 * Sends the watch events for an applied entry. The reply to the entry follows them. Returns false if events are left.
 * The caller must then call zk_port_tell until it returns true, and must apply no entry meanwhile. No client is served
 * during that time.
 */
bool zk_port_changed(struct zk_port *port, const struct changes *changes);
bool zk_port_tell(struct zk_port *port);
/* Notifies the watchers of /zookeeper/config that the entry at `zxid` has changed its text. */
void zk_port_new_config(struct zk_port *port, uint64_t zxid);
/* Reports that zk_port_changed may have missed renames up to this zxid, as after a snapshot. */
void zk_port_skip_to(struct zk_port *port, uint64_t zxid);
/* Limits the watches, the buffers and the connections, for a replica that may use so much memory in all. */
void zk_port_limit_memory(struct zk_port *port, uint64_t bytes);
/* Schedules the clients that wait in a sync. Call it when the replica may have caught up. */
void zk_port_level(struct zk_port *port);
/* Closes the connections that have or want a session, except read-only ones, so that they go to another replica. */
void zk_port_send_away(struct zk_port *port);
/* Keeps rule 6 of lease.h. Call it at every tick while the replica has no leader. */
void zk_port_lacks_leader(struct zk_port *port);

enum zk_outlook {
    ZK_OUTLOOK_WAIT,      /* The clients may wait as long as their leases last. */
    ZK_OUTLOOK_NO_LEADER, /* Rule 6 of lease.h applies too. */
    ZK_OUTLOOK_DOWN,      /* No client should wait, not even a new one. */
};
/*
 * Resets the connections that should wait no longer, and frees nothing. Another thread may call it while the loop's
 * thread is held in a wait for the disk.
 */
void zk_port_stand_in(struct zk_port *port, enum zk_outlook outlook);
/* Stops listening, and ignores later requests. Each connection ends when its earlier requests are answered. */
void zk_port_drain(struct zk_port *port);
bool zk_port_has_clients(const struct zk_port *port);
/* Closes all connections and listeners. The loop must run once more to free the port. NULL is allowed. */
void zk_port_close(struct zk_port *port);
size_t zk_port_capacity(const struct zk_port *port); /* the maximum number of connections */

/* --- functions for a client, which are valid until the host's `gone` is called --- */

struct zk_welcome {
    uint64_t session;
    uint64_t number; /* the number of the session's latest request */
    uint32_t timeout_ms;
    const uint8_t *password; /* ZK_PASSWORD_BYTES */
    struct bytes ids;
    uint64_t principal;
    bool needs_sasl; /* The session has its principal from a SASL name, which the client must prove again. */
    bool is_read_only;
};

void zk_client_welcome(struct zk_client *client, const struct zk_welcome *welcome);
void zk_client_confirm(struct zk_client *client, uint64_t reported_ms); /* answers `report` of struct zk_host */
void zk_client_refuse(struct zk_client *client);                        /* Answers that the session has expired. */
void zk_client_end(struct zk_client *client); /* Disconnects without a reply, so the client reconnects. */
struct zk_queue *zk_client_queue(struct zk_client *client);
/* Schedules the client. Call it after changing the client's queue. */
void zk_client_attend(struct zk_client *client);
const char *zk_client_address(const struct zk_client *client); /* 10.0.0.7; fd00::7 */
uint16_t zk_client_port(const struct zk_client *client);
/* the subject of its certificate, or empty without one */
struct bytes zk_client_subject(const struct zk_client *client);
void zk_client_set_data(struct zk_client *client, void *data); /* for the host's own use */
void *zk_client_data(const struct zk_client *client);

#endif
