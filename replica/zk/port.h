/* port.h - the port that ZooKeeper's clients connect to: sockets, frames, greetings, words of four letters.
 *
 * All is done in the loop of the replica, in short turns, so that what replicas say to each other is never late. A
 * client that has something to say, to be told or to be sent stands in one line with the others. */
#ifndef PACT_ZK_PORT_H
#define PACT_ZK_PORT_H

#include <uv.h>

#include "replica/zk/queue.h"

enum {
    PORT_TURN_MS = 5,              /* a turn takes so long, and … */
    PORT_TURN_CLIENTS = 64,        /* new connections … */
    PORT_TURN_READS = 512,         /* are taken, clients read from … */
    PORT_TURN_REQUESTS = 1024,     /* … requests served … */
    PORT_TURN_BYTES = 1024 * 1024, /* … and sent */
    PORT_CLIENT_REQUESTS = 32,     /* of one client, then it is the next one's turn */
    PORT_TICK_MS = 300,            /* who was heard is told this often */
    PORT_PATIENCE_MS = 10000,      /* for who does not greet, and for who does not hang up */
    PORT_LISTENERS = 2,
};

struct zk_port;
struct port_tls;
struct words_figures;

/* It has clients once it listens. The host lives as long as the port. */
struct zk_port *zk_port_new(uv_loop_t *loop, const struct zk_host *host);
/* Listens at one more address, of at most PORT_LISTENERS, where clients speak TLS if it is given: it lives as long as
 * the port. ERR_OK, or ERR_ACCESS, ERR_BUSY or ERR_IO and a text. */
int zk_port_listen(struct zk_port *port, const struct sockaddr *at, struct port_tls *tls, char *text, size_t text_len);
/* Where it listens for clients that speak TLS, or for those that do not. 0: nowhere. */
uint16_t zk_port_number(const struct zk_port *port, bool with_tls);
/* Adds what the port knows to what the host has told. */
void zk_port_count(const struct zk_port *port, struct words_figures *figures);
/* Serves and sends, for one turn. True: there is more. */
bool zk_port_run(struct zk_port *port);
/* An entry has been applied: tells those who watch what it has changed. The reply to it comes after that. False: this
 * takes longer. Until zk_port_tell has told the rest no entry is to be applied, and nobody is served. */
bool zk_port_changed(struct zk_port *port, const struct changes *changes);
bool zk_port_tell(struct zk_port *port);
/* /zookeeper/config has another text, since the entry at zxid: tells those who watch it. */
void zk_port_new_config(struct zk_port *port, uint64_t zxid);
/* The replica has come further, as somebody may have asked for. */
void zk_port_level(struct zk_port *port);
/* Ends all connections; their clients go elsewhere. */
void zk_port_send_away(struct zk_port *port);
/* Hangs up and listens no more; freed by the loop, which must run once more. NULL is allowed. */
void zk_port_close(struct zk_port *port);
size_t zk_port_clients(const struct zk_port *port);
size_t zk_port_capacity(const struct zk_port *port); /* the most connections that it keeps */

/* --- a client, while the host has not been told that it is gone --- */

struct zk_welcome {
    uint64_t session;
    uint64_t number; /* the session's newest request has it */
    uint32_t timeout_ms;
    const uint8_t *password; /* ZK_PASSWORD_BYTES */
    struct bytes ids;
};

void zk_client_welcome(struct zk_client *client, const struct zk_welcome *welcome);
void zk_client_refuse(struct zk_client *client); /* "the session has expired" */
void zk_client_end(struct zk_client *client);    /* without a word: it connects anew */
struct zk_queue *zk_client_queue(struct zk_client *client);
/* Something was done with its queue: it has its turn soon. */
void zk_client_attend(struct zk_client *client);
const char *zk_client_address(const struct zk_client *client); /* 10.0.0.7; fd00::7 */
uint16_t zk_client_port(const struct zk_client *client);
struct bytes zk_client_subject(const struct zk_client *client); /* of its certificate; empty: it has shown none */
void zk_client_set_data(struct zk_client *client, void *data);  /* the host's */
void *zk_client_data(const struct zk_client *client);

#endif
