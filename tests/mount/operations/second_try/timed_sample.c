/* A cmocka program for second_try.sh. Each argument makes one kind of check fail: "timed" or "plain". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/timed.h"

static bool timed_fails, plain_fails;

static void test_both_kinds(void **data)
{
    (void)data;
    assert_timed(!timed_fails);
    assert_false(plain_fails);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_both_kinds)};
    for (int i = 1; i < argc; i++) {
        timed_fails |= strcmp(argv[i], "timed") == 0;
        plain_fails |= strcmp(argv[i], "plain") == 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
