/* guard.h - what guards.py puts around each guard of replica/zab.
 *
 * The variable PACT_MUTANT has the number of the one mutant that is active. PACT_REACHED names a file with one byte for
 * each mutant. That byte is set when the mutant would have changed the guard's value. */
#ifndef PACT_SEARCH_GUARD_H
#define PACT_SEARCH_GUARD_H

#include <assert.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static long active_mutant = -1;
static char *reached_mutants;

__attribute__((constructor)) static void choose_mutant(void)
{
    const char *number = getenv("PACT_MUTANT"), *path = getenv("PACT_REACHED");
    if (number != NULL)
        active_mutant = strtol(number, NULL, 10);
    if (path == NULL)
        return;
    const int file = open(path, O_RDWR | O_CLOEXEC);
    reached_mutants = mmap(NULL, (size_t)lseek(file, 0, SEEK_END), PROT_WRITE, MAP_SHARED, file, 0);
    assert(reached_mutants != MAP_FAILED);
    close(file);
}

static inline bool guard(long mutant, bool held_at, bool value)
{
    if (reached_mutants != NULL && value != held_at)
        reached_mutants[mutant] = 1;
    return mutant == active_mutant ? held_at : value;
}

#endif
