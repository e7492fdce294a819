/* effort.h - sets the number of rounds of random tests. A sanitizer makes a test ten times as slow, and finds its
 * faults early, so it gets a quarter of the rounds. */
#ifndef PACT_TEST_EFFORT_H
#define PACT_TEST_EFFORT_H

#include <stdlib.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define TIMES(count) (((count) + 3) / 4)
#define STRIDE       7 /* the step of tests that flip one bit after the other */
#else
#define TIMES(count) (count)
#define STRIDE       1
#endif

/* Returns a hundred times the count if PACT_SOAK is set. */
static inline int soaked(int count)
{
    const char *soak = getenv("PACT_SOAK");
    return soak && *soak ? 100 * count : count;
}

#endif
