/* chain.h - measures the lower bound for a write on this machine. Processes pass a message of a write's size along the
 * path of a write, over nanomsg, and each replica logs it to a file. There is no protocol, tree or encryption.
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
    uint16_t port; /* the first of `replicas` + 1 ports on loopback */
};

struct chain_node;

/* Forks the replicas, which end with the calling thread, and returns the client. */
struct chain_node *chain_begin(const struct chain_options *options);
/* Makes one write and waits for its answer. Returns 0, or 1 if something else came. */
int chain_write(struct chain_node *client);

#endif
