/* crowd.h - runs thousands of ZooKeeper clients in one thread. They watch and ping, and sometimes all act at once. Any
 * failure ends the program with a message. */
#ifndef PACT_TEST_CROWD_H
#define PACT_TEST_CROWD_H

#include <stdbool.h>
#include <stdint.h>

enum { CROWD_TIMEOUT_MS = 10000 };

struct crowd_client;
struct crowd {
    uint16_t port;    /* of 127.0.0.1 */
    unsigned count;   /* the number of clients */
    unsigned watches; /* the number of watches of each client */
    bool own;         /* Each client watches paths of its own. Otherwise all watch the same paths. */
    unsigned at_once; /* how many clients connect at the same time; this must fit into the server's listen queue */
    /* To be read. */
    unsigned idle, told; /* the clients that have set all their watches, and the events that they have received */
    uint64_t unanswered; /* requests */
    /* Private. */
    struct crowd_client *clients;
    unsigned begun;
    int epoll;
    int32_t xid;
    double since_ms;
    uint64_t pinged;
};

/* Connects the clients that the first fields describe. Returns when all are idle. */
void crowd_gather(struct crowd *crowd);
/* Reads replies and events for some ms. Each client pings three times in its timeout, as real clients do. */
void crowd_go_on(struct crowd *crowd);
/* One client creates the first `paths` of the watched znodes, all at once. */
void crowd_change(struct crowd *crowd, unsigned paths);
/* Each client sends `times` requests without waiting. crowd_go_on reads the replies. */
void crowd_ask(struct crowd *crowd, unsigned times);
/* All hang up at once. */
void crowd_leave(struct crowd *crowd);

#endif
