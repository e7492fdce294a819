/* mutant.h - what mutate.py puts into the product's sources, so that one build holds all mutants.
 *
 * PACT_MUTANTS names a file that the runner shares with the program, and whose layout is struct mutants. PACT_LIMIT_MS
 * limits the program's processor time. */
#ifndef PACT_SEARCH_MUTANT_H
#define PACT_SEARCH_MUTANT_H

/* The mutated code is not meant to please the compiler. */
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wsign-conversion"
#pragma GCC diagnostic ignored "-Wshadow"
#pragma GCC diagnostic ignored "-Wpedantic"
#pragma GCC diagnostic ignored "-Wmaybe-uninitialized"
#pragma GCC diagnostic ignored "-Wmisleading-indentation"
#pragma GCC diagnostic ignored "-Wreturn-type"
#pragma GCC diagnostic ignored "-Wnonnull"

#include <assert.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <unistd.h>

struct mutants {
    uint32_t reached_count;
    struct {
        uint32_t is_active;
        uint32_t rank; /* It was the n-th mutant that would have changed the program's course; 0: it would not have. */
    } list[];
};

static struct mutants *mutants;

__attribute__((constructor)) static void map_mutants(void)
{
    const char *path = getenv("PACT_MUTANTS"), *limit = getenv("PACT_LIMIT_MS");
    assert(path != NULL && limit != NULL);
    const long limit_ms = strtol(limit, NULL, 10);
    const int file = open(path, O_RDWR | O_CLOEXEC);
    mutants = mmap(NULL, (size_t)lseek(file, 0, SEEK_END), PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    assert(mutants != MAP_FAILED);
    close(file);
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value = {limit_ms / 1000, limit_ms % 1000 * 1000}}, NULL);
}

static inline bool mutant_acts(long mutant)
{
    if (mutants->list[mutant].rank == 0)
        mutants->list[mutant].rank = ++mutants->reached_count;
    return mutants->list[mutant].is_active;
}

static inline bool mutant_guard(long mutant, bool held_at, bool value)
{
    return value != held_at && mutant_acts(mutant) ? held_at : value;
}

static inline uint64_t mutant_value(long mutant, uint64_t neighbour, uint64_t value)
{
    return value != neighbour && mutant_acts(mutant) ? neighbour : value;
}

/* The field of an initializer is zero if the programmer forgets it. */
#define MUTANT_FIELD(mutant, ...)                                                                                      \
    __extension__({                                                                                                    \
        __typeof__((void)0, (__VA_ARGS__)) field_value = (__VA_ARGS__), field_zero = {0};                              \
        memcmp(&field_value, &field_zero, sizeof field_value) != 0 && mutant_acts(mutant) ? field_zero : field_value;  \
    })

#endif
