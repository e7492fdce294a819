#include "proto/base/pace.h"

#include <stdbool.h>

#include "proto/base/limits.h"
#include "proto/base/number.h"

struct pace pace_new(size_t least_bytes, size_t most_bytes)
{
    return (struct pace){
        .least_bytes = least_bytes, .most_bytes = most_bytes, .window_bytes = least_bytes, .base_ms = UINT64_MAX};
}

/* A path can become longer. Only a small flight can show that, since a large flight may have waited in its own
 * queue. */
static void measure_base(struct pace *pace, uint64_t now_ms, uint64_t trip_ms, size_t flight_bytes)
{
    const bool is_outdated = now_ms > pace->base_at_ms + PACE_MEMORY_MS && flight_bytes <= pace->least_bytes;
    if (trip_ms > pace->base_ms && !is_outdated)
        return;
    pace->base_ms = trip_ms;
    pace->base_at_ms = now_ms;
}

static uint64_t queue_ms(uint64_t base_ms)
{
    return base_ms == 0 ? 0 : number_min(number_max(base_ms, PACE_WORK_MS), PACE_QUEUE_MS);
}

void pace_measure(struct pace *pace, uint64_t now_ms, uint64_t trip_ms, size_t flight_bytes)
{
    measure_base(pace, now_ms, trip_ms, flight_bytes);
    const uint64_t allowed_ms = pace->base_ms + queue_ms(pace->base_ms);
    const uint64_t fitting_bytes = flight_bytes * allowed_ms / number_max(trip_ms, 1);
    /* A small flight that came through in time says nothing against a larger window. */
    if (trip_ms <= allowed_ms && fitting_bytes < pace->window_bytes)
        return;
    pace->window_bytes = (size_t)number_min(number_max(fitting_bytes, pace->least_bytes), pace->most_bytes);
    pace->window_at_ms = now_ms;
}

void pace_resume(struct pace *pace, uint64_t now_ms)
{
    if (now_ms > pace->window_at_ms + PACE_MEMORY_MS)
        pace->window_bytes = pace->least_bytes;
}
