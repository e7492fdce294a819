/* chain.h - the least that a write takes on this machine: processes hand a message of a write's size along the way a
 * write goes, over nanomsg as we use it, each with a file as its log. No protocol, no tree, no sealing, and nobody else
 * who listens.
 *
 *   client -> its replica -> leader -> all replicas, which write, as the leader does -> leader, at a quorum -> all
 *   replicas -> client
 *
 * One replica: client -> replica, which writes -> client. Any failure ends the program. */
#ifndef PACT_BENCH_CHAIN_H
#define PACT_BENCH_CHAIN_H

#include <stdint.h>

enum { CHAIN_REPLICAS_MAX = 7 };

struct chain_options {
    const char *dir; /* for the logs */
    unsigned replicas;
    uint16_t port; /* the first of `replicas` + 1, on loopback */
};

struct chain_node;

/* Forks the replicas, which end with the calling thread, and returns the client. */
struct chain_node *chain_begin(const struct chain_options *options);
/* Makes one write and waits for its answer. Returns 0, or 1 if something else came. */
int chain_write(struct chain_node *client);

#endif
