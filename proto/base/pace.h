/* pace.h - sizes a sender's window from the measured round trips.
 *
 * The shortest round trip is that of an empty path. The window is what the path delivers in twice that time, but in at
 * least PACE_WORK_MS and at most PACE_QUEUE_MS more than that time. So the window doubles with each round trip
 * until a queue forms, and the queue stays short. A path with a round trip below a millisecond keeps the smallest
 * window.
 *
 * The code is pure. Times are milliseconds of any one clock. */
#ifndef PACT_PACE_H
#define PACT_PACE_H

#include <stddef.h>
#include <stdint.h>

/* On a short path, the work at both ends takes longer than the path, and must not pass for a queue. */
enum { PACE_WORK_MS = 8 };

struct pace {
    size_t least_bytes, most_bytes;
    size_t window_bytes;   /* from least_bytes to most_bytes */
    uint64_t window_at_ms; /* when the window was last measured */
    uint64_t base_ms;      /* the shortest recent round trip; UINT64_MAX: none is known */
    uint64_t base_at_ms;   /* when that round trip ended */
};

struct pace pace_new(size_t least_bytes, size_t most_bytes);
/* Takes an acknowledgement of something that was sent `trip_ms` ago. `flight_bytes` were unacknowledged just after the
 * sending, and have all arrived by now. */
void pace_measure(struct pace *pace, uint64_t now_ms, uint64_t trip_ms, size_t flight_bytes);
/* Returns to the smallest window if the window has not been measured for PACE_MEMORY_MS. Call it before a sending that
 * follows a pause. */
void pace_resume(struct pace *pace, uint64_t now_ms);

#endif
