/* timed.h - the mark of a check that measures time, and that a busy machine can therefore fail (tests/README.md). */
#ifndef PACT_TEST_TIMED_H
#define PACT_TEST_TIMED_H

#include <stdbool.h>

/* Works like assert_true, but the test goes on after a failure, and the program fails when it exits. If nothing else
 * has failed by then, its last line says so, and tests/run may run it again. Call it from the main thread. */
#define assert_timed(condition) timed_check((condition), #condition, __FILE__, __LINE__)

void timed_check(bool holds, const char *condition, const char *file, int line);

#endif
