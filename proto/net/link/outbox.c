#include "proto/net/link/outbox.h"

#include "proto/base/number.h"
#include "proto/net/link/frame.h"

#include <stdlib.h>
#include <string.h>

struct waiting {
    struct waiting *next;
    size_t len, done; /* bytes; done: already sent */
    uint64_t queued_ms;
    uint8_t message[];
};

void outbox_init(struct outbox *outbox)
{
    for (size_t i = 0; i < 2; i++) {
        outbox->lanes[i] = (struct lane){.tail = &outbox->lanes[i].head};
        window_init(&outbox->lanes[i].window, i == 0 ? LIMIT_WINDOW_BYTES : LIMIT_CREDIT_BYTES);
    }
}

static void pop(struct lane *lane)
{
    struct waiting *head = lane->head;
    lane->head = head->next;
    if (lane->head == NULL)
        lane->tail = &lane->head;
    lane->messages--;
    lane->bytes -= head->len - head->done;
    free(head);
}

void outbox_clear(struct outbox *outbox)
{
    for (size_t i = 0; i < 2; i++) {
        while (outbox->lanes[i].head != NULL)
            pop(&outbox->lanes[i]);
        window_clear(&outbox->lanes[i].window);
    }
}

/* The receiver takes an urgent message only as a whole. */
static size_t piece_limit(const struct outbox *outbox, bool urgent)
{
    return urgent ? FRAME_BODY_BYTES : outbox->lanes[0].window.piece_bytes;
}

bool outbox_passes(const struct outbox *outbox, bool urgent, size_t len)
{
    const struct lane *lane = &outbox->lanes[urgent];
    return lane->head == NULL && len <= piece_limit(outbox, urgent) && window_admits(&lane->window, len);
}

bool outbox_push(struct outbox *outbox, bool urgent, const void *message, size_t len, uint64_t now_ms)
{
    struct lane *lane = &outbox->lanes[urgent];
    if (lane->messages >= LIMIT_LINK_QUEUE_MESSAGES || len > LIMIT_LINK_QUEUE_BYTES - lane->bytes)
        return false;
    struct waiting *waiting = malloc(sizeof *waiting + len);
    if (waiting == NULL)
        return false;
    waiting->next = NULL;
    waiting->len = len;
    waiting->done = 0;
    waiting->queued_ms = now_ms;
    if (len > 0)
        memcpy(waiting->message, message, len);
    *lane->tail = waiting;
    lane->tail = &waiting->next;
    lane->messages++;
    lane->bytes += len;
    return true;
}

/* From the first one on, as far as they are whole and fit. */
static void fill_batch(const struct lane *lane, uint8_t *body, struct piece *piece)
{
    *piece = (struct piece){.at = body};
    for (const struct waiting *at = lane->head; at != NULL && at->done == 0; at = at->next) {
        const size_t len = piece->len + BATCH_LENGTH_BYTES + at->len;
        if (len > lane->window.piece_bytes || !window_admits(&lane->window, len))
            break;
        batch_write(body, &piece->len, at->message, at->len);
        piece->messages++;
    }
}

bool outbox_next(const struct outbox *outbox, uint8_t *body, struct piece *piece)
{
    for (size_t i = 2; i-- > 0;) {
        const struct lane *lane = &outbox->lanes[i];
        const struct waiting *head = lane->head;
        if (head == NULL)
            continue;
        if (i == 0 && head->next != NULL) {
            fill_batch(lane, body, piece);
            if (piece->messages > 1)
                return true;
        }
        const size_t left = head->len - head->done;
        const size_t len = (size_t)number_min(left, piece_limit(outbox, i == 1));
        if (!window_admits(&lane->window, len))
            continue;
        *piece = (struct piece){i == 1, head->message + head->done, len, left - len, 1};
        return true;
    }
    return false;
}

void outbox_popped(struct outbox *outbox, const struct piece *piece)
{
    struct lane *lane = &outbox->lanes[piece->urgent];
    if (piece->rest > 0) {
        lane->head->done += piece->len;
        lane->bytes -= piece->len;
        return;
    }
    for (size_t i = 0; i < piece->messages; i++)
        pop(lane);
}

void outbox_sent(struct outbox *outbox, const struct piece *piece, uint64_t sequence, uint64_t now_ms)
{
    window_sent(&outbox->lanes[piece->urgent].window, sequence, piece->len, now_ms);
}

void outbox_acknowledged(struct outbox *outbox, uint64_t sequence, uint64_t now_ms)
{
    for (size_t i = 0; i < 2; i++)
        window_acknowledged(&outbox->lanes[i].window, sequence, now_ms);
}

size_t outbox_bytes(const struct outbox *outbox)
{
    const struct lane *lanes = outbox->lanes;
    return lanes[0].bytes + lanes[1].bytes + (size_t)number_min(lanes[0].window.bytes, LIMIT_CREDIT_BYTES);
}

uint64_t outbox_waiting_ms(const struct outbox *outbox, uint64_t at_ms)
{
    const struct waiting *oldest = outbox->lanes[0].head;
    return oldest != NULL && oldest->queued_ms < at_ms ? at_ms - oldest->queued_ms : 0;
}
