/* zk_driver.h - a simulated client library for ZooKeeper, which speaks the protocol over tcp.h.
 *
 * The kinds keep time as the sources of ZooKeeper 3.8, kazoo 2.8 and node-zookeeper-client 1.1 do. T is the session's
 * timeout.
 *
 *   Java   pings after T/3 without sending, or up to a second earlier if it receives something. It gives the
 *          connection up after 2T/3 without receiving.
 *   C      pings after T/3 without sending, but not while a request is unanswered. It gives up as Java does.
 *   kazoo  pings after about T/3 without sending or receiving. It gives the connection up after that time again, if the
 *          ping is unanswered. So kazoo notices nothing while it has requests to send.
 *   Node   pings after T/3 without sending or receiving, and has no timeout. Here its kernel ends a connection that
 *          was cut, after T without receiving.
 *
 * Here all give a connection up that brings no session within T divided by the number of servers, and try the next one.
 */
#ifndef PACT_SIM_ZK_DRIVER_H
#define PACT_SIM_ZK_DRIVER_H

#include "replica/zk/convert/output.h"
#include "tests/sim/tcp.h"

enum { ZK_ASKED = 8 }; /* unanswered requests */

enum zk_kind { ZK_JAVA, ZK_KAZOO, ZK_C, ZK_NODE, ZK_KINDS };
enum zk_stage { ZK_DISCONNECTED, ZK_CONNECTING, ZK_CONNECTED };

struct zk_driver;

struct zk_driver_events {
    /* Runs once for each request, with its `tag`. The last two arguments are NULL after the loss of the connection. */
    void (*answer)(struct zk_driver *driver, void *tag, const struct zk_reply_header *header,
                   const struct zk_reply *reply);
    void (*notify)(struct zk_driver *driver); /* A watch has fired. */
    void (*hear)(struct zk_driver *driver);   /* Something has come from the server. */
};

struct zk_driver {
    struct cluster *cluster;
    const struct zk_driver_events *events;
    unsigned index;
    enum zk_kind kind;
    uint32_t timeout_ms;

    enum zk_stage stage;
    struct tcp *tcp;     /* NULL in ZK_DISCONNECTED */
    uint32_t connection; /* the number of the newest connection, from 1 */
    unsigned server;     /* the one that was tried last */
    struct output input;
    int64_t session, seen_zxid; /* session 0: none */
    uint8_t password[ZK_PASSWORD_BYTES];

    uint64_t heard_us, sent_us, asked_us; /* `asked_us` leaves out the pings. */
    uint64_t due_us;                      /* the next attempt to connect, or the end of this attempt */
    uint64_t jitter_us;                   /* kazoo's */
    bool awaits_pong;

    int32_t xid;
    struct {
        int32_t xid, op;
        void *tag;
    } asked[ZK_ASKED]; /* oldest first */
    size_t asked_count;
};

/* The caller has set the first five fields. */
void zk_driver_start(struct zk_driver *driver);
void zk_driver_free(struct zk_driver *driver);
/* Returns whether the driver is connected and has room for a request. */
bool zk_driver_takes_request(const struct zk_driver *driver);
void zk_driver_ask(struct zk_driver *driver, const struct zk_request *request, void *tag);
/* Goes on to another server, and leaves the old connection open with its requests. */
void zk_driver_move(struct zk_driver *driver);
/* Returns whether the library would tell its program now that the session is connected. */
bool zk_driver_trusts(const struct zk_driver *driver);

/* Each connection has an address of its own. Returns the number of the connection whose address is in these ids. */
uint32_t zk_driver_connection_of(struct bytes ids);

#endif
