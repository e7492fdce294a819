/* hello_queue.h - the HELLOs that a port has read and not yet answered.
 *
 * An answer costs as much as dozens of heartbeats. So when many clients reconnect at once, the port answers only a few
 * HELLOs in each run, and serves the links that are up in between. The newest HELLO comes first, because its client
 * will still be there for the answer. In the order of arrival, a port that is behind would answer only clients that
 * are about to leave, and would never catch up.
 *
 * It has no clock and no socket, so a simulator can run it. Times are milliseconds of the caller's clock. */
#ifndef PACT_HELLO_QUEUE_H
#define PACT_HELLO_QUEUE_H

#include "proto/net/link/frame.h"
#include "proto/net/sp.h"

/* Initialize it with {0}. It has at most one HELLO of each connection. */
struct hello_queue {
    struct waiting_hello *by_connection;
    struct waiting_hello *by_age; /* a utlist, newest first */
    uint64_t rest_until_ms;       /* Until then, links that have frames waiting get all the time. */
};

/* Copies a HELLO, which replaces an earlier one of that route. A repetition changes nothing. Returns false if the HELLO
 * is not taken, because one of another route waits for the same connection. */
bool hello_queue_add(struct hello_queue *queue, const struct route *route, const uint8_t hello[FRAME_HELLO_BYTES],
                     uint64_t now_ms);
void hello_queue_remove(struct hello_queue *queue, const struct route *connection); /* It need not have a HELLO. */
void hello_queue_clear(struct hello_queue *queue);

static inline bool hello_queue_is_empty(const struct hello_queue *queue)
{
    return queue->by_age == NULL;
}

/* Answers a HELLO, and returns how many milliseconds that took. It must not call the queue. */
typedef uint64_t hello_answer(void *arg, const struct route *route, const uint8_t hello[FRAME_HELLO_BYTES]);

/* Answers the HELLOs of one run, and drops those that their clients have given up. `is_behind` says that the port has
 * not read all frames. Handshakes then get only a small share of the time. */
void hello_queue_serve(struct hello_queue *queue, uint64_t now_ms, bool is_behind, hello_answer *answer, void *arg);

#endif
