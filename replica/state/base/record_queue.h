/* record_queue.h - a queue of outgoing records, framed as in snapshot.h. It can be read in pieces of any size. */
#ifndef PACT_RECORD_QUEUE_H
#define PACT_RECORD_QUEUE_H

#include "replica/state/base/data.h"

/* The parts of a record, in this order. Each part may be empty. */
struct payload {
    struct bytes head, first, second;
    struct data *data;
};

struct record_queue {
    struct queued_record *first, **last;
    size_t offset; /* bytes of the first record already read */
};

void record_queue_init(struct record_queue *queue);
void record_queue_free(struct record_queue *queue);
/* Appends a record. `data` is kept by reference, and the other parts of the payload are copied. */
void record_queue_add(struct record_queue *queue, uint8_t kind, const struct payload *payload);
/* Moves up to `cap` bytes out of the queue. Returns their number, which is 0 if the queue is empty. */
size_t record_queue_read(struct record_queue *queue, void *to, size_t cap);

#endif
