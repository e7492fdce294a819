/* call.h - a request that is being served, as the handlers of opcodes.h get it. */
#ifndef PACT_ZK_CALL_H
#define PACT_ZK_CALL_H

#include "replica/zk/answer.h"
#include "replica/zk/queue.h"

struct call {
    struct zk_queue *queue;
    struct asking asking;
    struct zk_request request; /* borrows from the request's frame */
    struct jute_reader body;   /* what follows the request's fields: the operations of a multi or multiRead */
    struct output *scratch;    /* memory from which `reply` may borrow; the next call overwrites it */
    struct zk_reply reply;     /* The handler fills it in. */
};

/* Returns ZK_OK, or the error for the client. */
typedef enum zk_error call_handler(struct call *call);

#endif
