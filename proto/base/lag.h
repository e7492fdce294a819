/* lag.h - measures for how long a position in the log has been behind a goal that moves on.
 *
 * One goal is followed at a time, so the result lies between the true lag and twice that. The code is pure. Times are
 * milliseconds of any one clock. */
#ifndef PACT_LAG_H
#define PACT_LAG_H

#include <stdint.h>

struct lag {
    uint64_t goal, goal_ms; /* The zxid that is followed, and when it was the newest. */
    uint64_t reached_ms;    /* The position has all that the goal had at this time. */
};

static inline struct lag lag_new(uint64_t now_ms)
{
    return (struct lag){.goal_ms = now_ms, .reached_ms = now_ms};
}

/* Takes the goal as it was at `at_ms`. A goal can fall, because an entry can be lost with its leader. */
static inline void lag_note(struct lag *lag, uint64_t at_ms, uint64_t goal, uint64_t position)
{
    if (position >= goal)
        *lag = lag_new(at_ms);
    else if (position >= lag->goal)
        *lag = (struct lag){goal, at_ms, lag->goal_ms};
}

static inline uint64_t lag_ms(const struct lag *lag, uint64_t now_ms)
{
    return now_ms > lag->reached_ms ? now_ms - lag->reached_ms : 0;
}

#endif
