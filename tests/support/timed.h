/* timed.h - the mark of a check that measures time, and that a busy machine can therefore fail (tests/README.md). */
#ifndef PACT_TEST_TIMED_H
#define PACT_TEST_TIMED_H

#include <stdbool.h>
#include <stdlib.h>

/* tests/run sets PACT_TIMED only while no other test runs. */
static inline bool times_are_judged(void)
{
    const char *timed = getenv("PACT_TIMED");
    return timed && *timed;
}

/* Works like cmocka's assert_true if PACT_TIMED is set. Otherwise the condition may be false. */
#define assert_timed(condition) assert_true((condition) || !times_are_judged())

#endif
