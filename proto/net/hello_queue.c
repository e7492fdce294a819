#include "proto/net/hello_queue.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/hash_table.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"

enum {
    HELLO_SLICE_MS = 2, /* A run begins no handshake after this time. */
    HELLO_SHARE = 4,    /* Handshakes get one part in so many of the time of a port that is behind. */
    HELLO_REST_MAX_MS = LINK_HANDSHAKE_MS / 2, /* The process may have stood still during a handshake. */
};

struct waiting_hello {
    struct route route;
    uint8_t bytes[FRAME_HELLO_BYTES];
    uint64_t arrived_ms;
    struct waiting_hello *prev, *next;
    UT_hash_handle hh;
};

static struct waiting_hello *find_hello(const struct hello_queue *queue, const struct route *route)
{
    struct waiting_hello *waiting;
    HASH_FIND(hh, queue->by_connection, route->at, SP_ID_BYTES, waiting);
    return waiting;
}

static void free_hello(struct hello_queue *queue, struct waiting_hello *waiting)
{
    assert(queue->by_connection != NULL);
    HASH_DEL(queue->by_connection, waiting);
    DL_DELETE(queue->by_age, waiting);
    free(waiting);
}

bool hello_queue_add(struct hello_queue *queue, const struct route *route, const uint8_t hello[FRAME_HELLO_BYTES],
                     uint64_t now_ms)
{
    struct waiting_hello *waiting = find_hello(queue, route);
    if (waiting != NULL) {
        if (waiting->route.len != route->len || memcmp(waiting->route.at, route->at, route->len) != 0)
            return false;
        if (memcmp(waiting->bytes, hello, FRAME_HELLO_BYTES) == 0)
            return true;
        free_hello(queue, waiting);
    }
    waiting = mem_new(sizeof *waiting);
    waiting->route = *route;
    waiting->arrived_ms = now_ms;
    memcpy(waiting->bytes, hello, FRAME_HELLO_BYTES);
    HASH_ADD_KEYPTR(hh, queue->by_connection, waiting->route.at, SP_ID_BYTES, waiting);
    DL_PREPEND(queue->by_age, waiting);
    return true;
}

void hello_queue_remove(struct hello_queue *queue, const struct route *connection)
{
    struct waiting_hello *waiting = find_hello(queue, connection);
    if (waiting != NULL)
        free_hello(queue, waiting);
}

void hello_queue_clear(struct hello_queue *queue)
{
    struct waiting_hello *waiting, *next;
    HASH_CLEAR(hh, queue->by_connection);
    DL_FOREACH_SAFE(queue->by_age, waiting, next) free(waiting);
    queue->by_age = NULL;
}

void hello_queue_serve(struct hello_queue *queue, uint64_t now_ms, bool is_behind, hello_answer *answer, void *arg)
{
    if (is_behind && now_ms < queue->rest_until_ms)
        return;
    uint64_t spent_ms = 0;
    while (queue->by_age != NULL && spent_ms < HELLO_SLICE_MS) {
        struct waiting_hello *newest = queue->by_age;
        if (now_ms < newest->arrived_ms + LINK_HANDSHAKE_MS)
            spent_ms += answer(arg, &newest->route, newest->bytes);
        free_hello(queue, newest);
    }
    queue->rest_until_ms = now_ms + number_min(HELLO_SHARE * spent_ms, HELLO_REST_MAX_MS);
}
