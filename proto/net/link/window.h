/* window.h - the pieces of one lane of a link that were sent and are not acknowledged yet, and how many may be so.
 *
 * A new window admits LIMIT_CREDIT_BYTES in LIMIT_CREDIT_MESSAGES pieces. It grows and shrinks above that with the
 * measured round trips (proto/base/pace.h), in bytes and pieces alike. The carrier holds the unacknowledged bytes, so
 * those above the credit count towards a budget that several links share.
 *
 * A heartbeat cannot overtake what the carrier holds. On a thin link, the window therefore shrinks below the credit,
 * and the pieces stay small. */
#ifndef PACT_WINDOW_H
#define PACT_WINDOW_H

#include <stdbool.h>

#include "proto/base/limits.h"
#include "proto/base/pace.h"

/* Initialize it with {0}. It belongs to the thread of its links. */
struct window_budget {
    size_t used_bytes; /* ≤ LIMIT_WINDOWS_BYTES */
};

struct sent_piece {
    uint64_t sequence;
    uint32_t sent_ms;    /* the low bits of the clock */
    uint16_t len;        /* bytes */
    uint16_t flight_kib; /* how much of the window was taken with this piece */
};

struct window {
    struct pace pace;
    struct window_budget *budget;                   /* borrowed; NULL: none */
    struct sent_piece small[LIMIT_CREDIT_MESSAGES]; /* the ring, unless there is a large one */
    struct sent_piece *large;                       /* owned, or NULL */
    size_t first, count, capacity;                  /* of the ring */
    size_t bytes;
    size_t thin_bytes;        /* The window of a thin link. From LIMIT_CREDIT_BYTES on, `pace` decides. */
    size_t piece_bytes;       /* The largest piece that may be sent. */
    uint32_t empty_ms;        /* The round trip without a queue; UINT32_MAX: none is known. */
    uint64_t delivered_bytes; /* As in struct link_load. */
};

/* `most_bytes` is from LIMIT_CREDIT_BYTES to LIMIT_WINDOW_BYTES. */
void window_init(struct window *window, size_t most_bytes);
/* Forgets all pieces and measurements, and frees the window's memory. The window keeps its budget, and stays thin. */
void window_clear(struct window *window);

/* Shrinks the window to its least size, from which it grows with the measured rate. */
void window_make_thin(struct window *window);

/* Returns whether a piece of so many bytes may be sent now. */
bool window_admits(const struct window *window, size_t len);
/* Adds a piece that the window admits. */
void window_sent(struct window *window, uint64_t sequence, size_t len, uint64_t now_ms);
/* Removes the pieces up to this number. */
void window_acknowledged(struct window *window, uint64_t sequence, uint64_t now_ms);
/* Returns for how long the oldest piece had been unacknowledged at that time, or 0. */
uint64_t window_age_ms(const struct window *window, uint64_t at_ms);

#endif
