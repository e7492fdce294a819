/* doorman.h - bounds the connections that nanomsg accepts.
 *
 * nanomsg accepts every connection, keeps one that has greeted it for ever, and spins while it lacks a descriptor for
 * the next. It has no call that ends a single connection. So the doorman finds nanomsg's sockets among the process's
 * descriptors and shuts some of them down, which nanomsg takes for a hang-up. The doorman never reads, writes, accepts
 * or closes there.
 *
 * 1. At most LIMIT_CONNECTIONS stay, and at most a quarter of the process's descriptors. Beyond that the most silent
 *    connections end, until an eighth of the room is free. Links that are in use ping, so their connections stay.
 * 2. If nanomsg lacks a descriptor, it gets a spare one. The connections end that have brought no message, or none for
 *    LINK_SILENCE_MS.
 * 3. The kernel probes idle connections, so that the connection of a host that is gone ends.
 *
 * One thread. */
#ifndef PACT_DOORMAN_H
#define PACT_DOORMAN_H

#include "replica/net/address.h"

struct doorman;

/* `bound` has the addresses at which nanomsg listens, and must outlive the doorman. Returns NULL if /proc/self/fd
 * cannot be opened. */
struct doorman *doorman_new(const struct addresses *bound);
void doorman_free(struct doorman *doorman);       /* NULL is allowed. */
void doorman_begin_anew(struct doorman *doorman); /* nanomsg has a new listener at one of the addresses. */

/* Takes nanomsg's count of accepted connections, and whether its last attempt to accept one failed. Makes no system
 * call unless a rule may apply, and then works for some 2 ms. Returns true if work is left. */
bool doorman_tend(struct doorman *doorman, uint64_t accepted, bool failed);

#endif
