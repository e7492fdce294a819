/* Tests how the clocks decide whether an open came before or after another host's change of its path. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
/* cmocka needs the four above */
#include <cmocka.h>

#include "fs/mount/files/origin.h"

static const int64_t MS = 1000000, OPENED = 1700000000000000000;
static const uint64_t EPOCH = UINT64_C(7) << 32;

/* The leader is 20 ms away, and its clock is `ahead_ms` ahead. The check is sent 5 ms after the open. The change is
 * stamped `changed_ms` after the open in real time. */
static struct origin_times times(int64_t ahead_ms, int64_t changed_ms)
{
    return (struct origin_times){.opened_wall_ns = OPENED,
                                 .opened_ns = 1000 * (uint64_t)MS,
                                 .sent_ns = 1005 * (uint64_t)MS,
                                 .answered_ns = 1045 * (uint64_t)MS,
                                 .changed = {EPOCH + 1, OPENED + (changed_ms + ahead_ms) * MS},
                                 .checked = {EPOCH + 2, OPENED + (25 + ahead_ms) * MS}};
}

static bool came_late(int64_t ahead_ms, int64_t changed_ms)
{
    const struct origin_times of = times(ahead_ms, changed_ms);
    return origin_came_late(&of);
}

static void clocks_that_agree_decide(void **unused)
{
    (void)unused;
    assert_true(came_late(0, -1));
    assert_false(came_late(0, 1));
}

static void clocks_that_differ_lose_no_write(void **unused)
{
    (void)unused;
    const int64_t ahead_ms[] = {-3600000, -21, 21, 3600000};
    for (size_t i = 0; i < sizeof ahead_ms / sizeof *ahead_ms; i++) {
        assert_true(came_late(ahead_ms[i], -1));
        assert_true(came_late(ahead_ms[i], 19)); /* A message sent at the open would not have arrived yet. */
        assert_false(came_late(ahead_ms[i], 21));
    }
}

static void stamps_that_cannot_be_compared_lose_no_write(void **unused)
{
    (void)unused;
    struct origin_times unknown = times(0, 10), other_leader = unknown, standing = unknown;
    unknown.changed = (struct stamp){0};
    other_leader.checked.zxid += UINT64_C(1) << 32;
    standing.changed.ns = standing.checked.ns;
    assert_true(origin_came_late(&unknown));
    assert_true(origin_came_late(&other_leader));
    assert_true(origin_came_late(&standing));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(clocks_that_agree_decide),
        cmocka_unit_test(clocks_that_differ_lose_no_write),
        cmocka_unit_test(stamps_that_cannot_be_compared_lose_no_write),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
