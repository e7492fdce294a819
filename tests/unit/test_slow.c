/* A slow operation is logged at once. Further ones are logged at a limited rate. */
#include "replica/runtime/loop/slow.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { MS = 1000000 };

static void one_line_for_many(void **state)
{
    (void)state;
    struct slow slow = {.what = "a write", .advice = "look at it"};
    assert_false(slow_note(&slow, 999ull * MS, 5000));
    assert_int_equal(slow.count, 0);
    assert_true(slow_note(&slow, 1000ull * MS, 5001));
    assert_false(slow_note(&slow, 3000ull * MS, 5002));
    assert_false(slow_note(&slow, 2000ull * MS, 15000));
    assert_int_equal(slow.count, 2);
    assert_int_equal(slow.worst_ns, 3000ull * MS);
    assert_true(slow_note(&slow, 1500ull * MS, 15001));
    assert_int_equal(slow.count, 0);
    assert_int_equal(slow.worst_ns, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_line_for_many)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
