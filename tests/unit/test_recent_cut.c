/* Truncates the ring of recent entries. Its floor must stay the zxid of the entry before its first one. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/runtime/loop/recent.h"

enum { LAST = 10, KEPT = 4, FLOOR = LAST - KEPT };

static void fill(struct recent *recent)
{
    recent_start(recent, 0);
    recent->max_bytes = KEPT;
    for (uint64_t zxid = 1; zxid <= LAST; zxid++)
        recent_push(recent, zxid, (struct bytes){"e", 1}, zxid - 1);
    assert_int_equal(recent->floor, FLOOR);
}

static void a_cut_above_the_floor_keeps_the_floor(void **unused)
{
    (void)unused;
    struct recent recent;
    fill(&recent);
    recent_cut(&recent, FLOOR + 1);
    assert_int_equal(recent.floor, FLOOR);
    assert_int_equal(recent.count, 1);
    recent_free(&recent);
}

static void a_cut_below_the_floor_lowers_the_floor(void **unused)
{
    (void)unused;
    struct recent recent;
    fill(&recent);
    recent_cut(&recent, FLOOR - 2);
    assert_int_equal(recent.floor, FLOOR - 2);
    assert_int_equal(recent.count, 0);
    assert_false(recent_knows(&recent, FLOOR));
    recent_free(&recent);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cut_above_the_floor_keeps_the_floor),
        cmocka_unit_test(a_cut_below_the_floor_lowers_the_floor),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
