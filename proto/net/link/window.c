#include "proto/net/link/window.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/number.h"
#include "proto/net/link/frame.h"

/* A window has room for one piece in so many bytes. */
enum { PIECE_SHARE_BYTES = LIMIT_CREDIT_BYTES / LIMIT_CREDIT_MESSAGES };
enum { THIN_LEAST_BYTES = 2 * THIN_PIECE_BYTES, THIN_GROWTH = 4 };

_Static_assert(LIMIT_WINDOW_BYTES / KIB <= UINT16_MAX && LIMIT_FRAME_BYTES <= UINT16_MAX, "struct sent_piece");

void window_init(struct window *window, size_t most_bytes)
{
    *window = (struct window){.pace = pace_new(LIMIT_CREDIT_BYTES, most_bytes), .thin_bytes = LIMIT_CREDIT_BYTES};
    window_clear(window);
}

/* --- the budget --- */

static size_t above_credit(size_t bytes)
{
    return bytes > LIMIT_CREDIT_BYTES ? bytes - LIMIT_CREDIT_BYTES : 0;
}

/* Returns what the budget would have used if the window held so many bytes. */
static size_t used_with(const struct window *window, size_t bytes)
{
    const size_t by_others = window->budget == NULL ? 0 : window->budget->used_bytes - above_credit(window->bytes);
    return by_others + above_credit(bytes);
}

static void set_bytes(struct window *window, size_t bytes)
{
    if (window->budget != NULL)
        window->budget->used_bytes = used_with(window, bytes);
    window->bytes = bytes;
}

/* --- the ring --- */

static struct sent_piece *piece_at(struct window *window, size_t index)
{
    return &(window->large != NULL ? window->large : window->small)[(window->first + index) % window->capacity];
}

static void set_ring(struct window *window, struct sent_piece *large, size_t capacity)
{
    free(window->large);
    window->large = large;
    window->capacity = capacity;
    window->first = 0;
}

/* Without memory the ring stays full, and the next piece waits for an acknowledgement. */
static void enlarge_ring(struct window *window)
{
    struct sent_piece *large = malloc(2 * window->capacity * sizeof *large);
    if (large == NULL)
        return;
    for (size_t i = 0; i < window->count; i++)
        large[i] = *piece_at(window, i);
    set_ring(window, large, 2 * window->capacity);
}

static bool wants_more_pieces(const struct window *window)
{
    return window->count < window->pace.window_bytes / PIECE_SHARE_BYTES;
}

/* --- thin links --- */

void window_make_thin(struct window *window)
{
    window->thin_bytes = THIN_LEAST_BYTES;
    window->piece_bytes = THIN_PIECE_BYTES;
}

/* Returns `measured` if that is less than what was tried. Otherwise a small flight says nothing against `before`. */
static size_t adjusted(size_t before, uint64_t measured, uint64_t tried)
{
    return (size_t)(measured < tried ? measured : number_max(before, number_min(measured, THIN_GROWTH * tried)));
}

/* The time that a flight takes beyond the empty round trip gives the rate. A path can become longer, which only the
 * smallest window can show. */
static void measure_rate(struct window *window, uint32_t trip_ms, const struct sent_piece *piece)
{
    const uint64_t flight_bytes = (uint64_t)piece->flight_kib * KIB;
    if (trip_ms < window->empty_ms || (window->thin_bytes == THIN_LEAST_BYTES && flight_bytes <= THIN_LEAST_BYTES))
        window->empty_ms = trip_ms;
    if (piece->len < THIN_PIECE_BYTES / 2)
        return;
    const uint64_t queue_ms = number_max(trip_ms - window->empty_ms, 1);
    const uint64_t fitting_bytes = flight_bytes * (window->empty_ms + THIN_QUEUE_MS) / queue_ms;
    if (flight_bytes > THIN_LEAST_BYTES || fitting_bytes > flight_bytes)
        window->thin_bytes =
            (size_t)number_max(adjusted(window->thin_bytes, fitting_bytes, flight_bytes), THIN_LEAST_BYTES);
    const size_t piece_bytes = adjusted(
        window->piece_bytes, flight_bytes * THIN_PIECE_MS / number_max(queue_ms, THIN_PIECE_MS / 2), flight_bytes);
    window->piece_bytes = (size_t)number_min(number_max(piece_bytes, THIN_PIECE_BYTES),
                                             number_min(window->thin_bytes / 2, FRAME_BODY_BYTES));
}

/* --- pieces --- */

void window_clear(struct window *window)
{
    set_bytes(window, 0);
    set_ring(window, NULL, LIMIT_CREDIT_MESSAGES);
    window->count = 0;
    window->piece_bytes = THIN_PIECE_BYTES;
    window->empty_ms = UINT32_MAX;
    window->pace = pace_new(LIMIT_CREDIT_BYTES, window->pace.most_bytes);
}

bool window_admits(const struct window *window, size_t len)
{
    if (window->thin_bytes < LIMIT_CREDIT_BYTES && window->count > 0 && window->bytes + len > window->thin_bytes)
        return false;
    return window->count < window->capacity && wants_more_pieces(window) &&
           window->bytes + len <= window->pace.window_bytes &&
           used_with(window, window->bytes + len) <= LIMIT_WINDOWS_BYTES;
}

void window_sent(struct window *window, uint64_t sequence, size_t len, uint64_t now_ms)
{
    assert(window_admits(window, len));
    if (window->count == 0)
        pace_resume(&window->pace, now_ms);
    set_bytes(window, window->bytes + len);
    const uint64_t flight_bytes = number_max(window->bytes, (window->count + 1) * PIECE_SHARE_BYTES);
    *piece_at(window, window->count) =
        (struct sent_piece){sequence, (uint32_t)now_ms, (uint16_t)len, (uint16_t)(flight_bytes / KIB)};
    if (++window->count == window->capacity && wants_more_pieces(window))
        enlarge_ring(window);
}

void window_acknowledged(struct window *window, uint64_t sequence, uint64_t now_ms)
{
    struct sent_piece newest = {0};
    while (window->count > 0 && piece_at(window, 0)->sequence <= sequence) {
        newest = *piece_at(window, 0);
        set_bytes(window, window->bytes - newest.len);
        window->delivered_bytes += newest.len >= THIN_PIECE_BYTES ? newest.len : 0;
        window->first = (window->first + 1) % window->capacity;
        window->count--;
    }
    /* Another thread may have sent the piece after the caller had read the clock. */
    const uint32_t trip_ms = (uint32_t)now_ms - newest.sent_ms;
    if (newest.sequence != 0 && trip_ms <= INT32_MAX) {
        pace_measure(&window->pace, now_ms, trip_ms, (size_t)newest.flight_kib * KIB);
        measure_rate(window, trip_ms, &newest);
    }
    if (window->count == 0)
        set_ring(window, NULL, LIMIT_CREDIT_MESSAGES);
}

uint64_t window_age_ms(const struct window *window, uint64_t at_ms)
{
    const struct sent_piece *ring = window->large != NULL ? window->large : window->small;
    const uint32_t age_ms = window->count > 0 ? (uint32_t)at_ms - ring[window->first].sent_ms : 0;
    return age_ms <= INT32_MAX ? age_ms : 0;
}
