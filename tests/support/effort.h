/* effort.h - how often a random test tries something: under a sanitizer, which makes it ten times as slow, a quarter of
 * it. What it finds there it finds early. */
#ifndef PACT_TEST_EFFORT_H
#define PACT_TEST_EFFORT_H

#include <stdlib.h>

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define TIMES(count) (((count) + 3) / 4)
#define STRIDE       7 /* of what is tried bit by bit */
#else
#define TIMES(count) (count)
#define STRIDE       1
#endif

/* A hundred times as often with PACT_SOAK. */
static inline int soaked(int count)
{
    const char *soak = getenv("PACT_SOAK");
    return soak && *soak ? 100 * count : count;
}

#endif
