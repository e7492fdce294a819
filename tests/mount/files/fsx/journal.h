/* journal.h - what the model-based tests share: seeded random numbers, and the last calls, for the report of a fault.
 */
#ifndef PACT_TESTS_FSX_JOURNAL_H
#define PACT_TESTS_FSX_JOURNAL_H

#include <stddef.h>
#include <stdint.h>

void journal_seed(uint64_t number);
/* Begins the next operation, and returns its number. The first is 0. */
long journal_next(void);
/* Returns a random number from 0 to `below` - 1. */
size_t chance(size_t below);

/* Notes a call. */
void tell(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Prints the last calls, the seed and the difference, and exits with 1. */
_Noreturn void fault(const char *what, long expected, long got);
/* Calls fault if the two differ. A negative `got` is reported by the name of errno. */
void expect(const char *what, long expected, long got);

#endif
