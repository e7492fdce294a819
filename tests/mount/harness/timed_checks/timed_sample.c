/* A cmocka program for timed_checks.sh and counting.sh. The arguments "timed" and "plain" each make that kind of check
 * fail, and "skip" skips the case. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/timed.h"

static bool timed_fails, plain_fails, skips;

static void test_both_kinds(void **data)
{
    (void)data;
    if (skips)
        skip();
    assert_timed(!timed_fails);
    assert_false(plain_fails);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_both_kinds)};
    for (int i = 1; i < argc; i++) {
        timed_fails |= strcmp(argv[i], "timed") == 0;
        plain_fails |= strcmp(argv[i], "plain") == 0;
        skips |= strcmp(argv[i], "skip") == 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
