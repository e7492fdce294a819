/* seed.h - the seeds of random tests. All of them derive from PACT_SEED, which tests/run prints (tests/README.md). */
#ifndef PACT_TEST_SEED_H
#define PACT_TEST_SEED_H

#include <stdint.h>
#include <stdlib.h>

/* Returns PACT_SEED, or 1 without that variable. */
static inline uint64_t first_seed(void)
{
    const char *given = getenv("PACT_SEED");
    return given && *given ? strtoull(given, NULL, 10) : 1;
}

/* Runs the following statement for `count` seeds. */
#define FOR_SEEDS(seed, count) for (uint64_t seed = first_seed(); (seed)-first_seed() < (uint64_t)(count); (seed)++)

#endif
