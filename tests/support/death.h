/* death.h - tests that an assertion fails. Asserts with cmocka. */
#ifndef PACT_TESTS_DEATH_H
#define PACT_TESTS_DEATH_H

#include <stdbool.h>

/* Returns true in a new child. The parent waits for the child to abort with this text. */
bool is_child_to_die_of(const char *text);

#endif
