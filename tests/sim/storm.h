/* storm.h - thousands of clients that reconnect at once, to three replicas that pay for each handshake.
 *
 * The cluster of cluster.h has too few mounts for that, and its links cost nothing. So this model has only connections,
 * heartbeats and processor time. The product's hello_queue.h and backoff.h make all decisions. */
#ifndef PACT_SIM_STORM_H
#define PACT_SIM_STORM_H

#include <stdbool.h>
#include <stdint.h>

enum { STORM_REPLICAS = 3 };

enum storm_cause {
    STORM_STALL, /* All replicas stand still for longer than a link may be silent. */
    STORM_DEATH, /* One replica dies. */
};

struct storm_options {
    uint64_t seed;
    enum storm_cause cause;
    unsigned clients;
    uint64_t turn_us, read_us, accept_us, handshake_us; /* what each costs a replica */
    bool is_naive; /* Replicas answer each HELLO as they read it, and clients dial again at once. */
};

struct storm_result {
    uint64_t calm_ms; /* from the end of the cause until all clients have a link; UINT64_MAX: not within a minute */
    uint64_t heartbeat_ms; /* the longest that a heartbeat has waited for a running replica */
    unsigned dials, handshakes, expired_sessions;
};

struct storm_result storm_run(const struct storm_options *options);

#endif
