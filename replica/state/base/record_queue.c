#include "replica/state/base/record_queue.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/base/wire.h"

/* `head` has the frame and the copied parts. `data` is sent after them. */
struct queued_record {
    struct queued_record *next;
    struct data *data;
    size_t head_len;
    uint8_t head[];
};

void record_queue_init(struct record_queue *queue)
{
    *queue = (struct record_queue){.last = &queue->first};
}

void record_queue_add(struct record_queue *queue, uint8_t kind, const struct payload *payload)
{
    size_t len = payload->head.len + payload->first.len + payload->second.len;
    struct queued_record *record = mem_alloc(sizeof *record + RECORD_FRAME_BYTES + len);
    struct writer out = {record->head};
    put_u32(&out, (uint32_t)(len + data_size(payload->data)));
    put_u8(&out, kind);
    put_bytes(&out, payload->head.at, payload->head.len);
    put_bytes(&out, payload->first.at, payload->first.len);
    put_bytes(&out, payload->second.at, payload->second.len);
    record->next = NULL;
    record->data = data_ref(payload->data);
    record->head_len = (size_t)(out.at - record->head);
    *queue->last = record;
    queue->last = &record->next;
}

static void pop(struct record_queue *queue)
{
    struct queued_record *record = queue->first;
    queue->first = record->next;
    if (queue->first == NULL)
        queue->last = &queue->first;
    queue->offset = 0;
    data_unref(record->data);
    free(record);
}

void record_queue_free(struct record_queue *queue)
{
    while (queue->first != NULL)
        pop(queue);
}

size_t record_queue_read(struct record_queue *queue, void *to, size_t cap)
{
    size_t done = 0;
    while (done < cap && queue->first != NULL) {
        const struct queued_record *record = queue->first;
        uint8_t *at = (uint8_t *)to + done;
        size_t room = cap - done, part;
        if (queue->offset < record->head_len) {
            size_t left = record->head_len - queue->offset;
            part = left < room ? left : room;
            memcpy(at, record->head + queue->offset, part);
        } else {
            part = data_read(record->data, queue->offset - record->head_len, at, room);
        }
        queue->offset += part;
        done += part;
        if (queue->offset == record->head_len + data_size(record->data))
            pop(queue);
    }
    return done;
}
