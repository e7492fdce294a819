/*
 * connection_limit.h - limits the connections that nanomsg accepts.
 *
 * nanomsg accepts every connection, keeps it for ever after the protocol's greeting, and spins while it lacks a
 * descriptor for the next. It has no call to close a single connection. The limiter therefore finds nanomsg's sockets
 * among the process's descriptors and shuts some of them down, which nanomsg treats as a hang-up. The limiter never
 * reads, writes, accepts on or closes those sockets.
 *
 *  1. At most LIMIT_PEER_CONNECTIONS are kept, and at most a quarter of the process's descriptors. Beyond that, those
 *     that have been idle longest are shut down until an eighth of the room is free. Links in use send pings and stay.
 *  2. If nanomsg lacks a descriptor, a spare one is freed for it. Connections that have sent no message at all, or none
 *     for LINK_SILENCE_MS, are shut down.
 *  3. TCP keepalive ends the connections of hosts that have disappeared.
 *
 * Only one thread may use a limiter.
 */
#ifndef PACT_CONNECTION_LIMIT_H
#define PACT_CONNECTION_LIMIT_H

#include "proto/net/address.h"

struct limiter;

/* `bound` has the addresses at which nanomsg listens, and must outlive the limiter. Returns NULL if /proc/self/fd
 * cannot be opened. */
struct limiter *limiter_new(const struct addresses *bound);
void limiter_free(struct limiter *limiter);  /* NULL is allowed. */
void limiter_reset(struct limiter *limiter); /* Call it when nanomsg has a new listener. */

/* Takes nanomsg's count of accepted connections, and whether its last attempt to accept one failed. Makes no system
 * call unless a rule may apply, and then works for some 2 ms. Returns true if work is left. */
bool limiter_run(struct limiter *limiter, uint64_t accepted, bool failed);

#endif
