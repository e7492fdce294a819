/* time_math.h - arithmetic on times in nanoseconds. A time from a log or a peer can be anything, so sums wrap around.
 */
#ifndef PACT_TIME_MATH_H
#define PACT_TIME_MATH_H

#include <stdbool.h>
#include <stdint.h>

static inline int64_t time_plus(int64_t a_ns, int64_t b_ns)
{
    return (int64_t)((uint64_t)a_ns + (uint64_t)b_ns);
}

static inline int64_t time_minus(int64_t a_ns, int64_t b_ns)
{
    return (int64_t)((uint64_t)a_ns - (uint64_t)b_ns);
}

static inline uint64_t time_distance(int64_t a_ns, int64_t b_ns)
{
    return a_ns > b_ns ? (uint64_t)a_ns - (uint64_t)b_ns : (uint64_t)b_ns - (uint64_t)a_ns;
}

static inline bool time_is_near(int64_t a_ns, int64_t b_ns, uint32_t within_ms)
{
    return time_distance(a_ns, b_ns) <= (uint64_t)within_ms * 1000000;
}

#endif
