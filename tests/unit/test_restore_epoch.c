/* The first epoch of a restored or recovered ensemble is above those of the ensembles before it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "replica/runtime/history/restore.h"

#define SECOND_NS INT64_C(1000000000)
#define DAY_NS    (86400 * SECOND_NS)
#define TODAY_NS  (1800000000 * SECOND_NS) /* in 2027 */

/* Both for an ensemble that began with epoch 1 and for one that --first-epoch has put ahead of the clock. */
static void a_later_restore_of_one_backup_has_a_later_epoch(void **state)
{
    static const uint32_t epochs[] = {1, 5000, 1000000000};
    (void)state;
    for (size_t i = 0; i < sizeof epochs / sizeof *epochs; i++) {
        const uint32_t first = restore_epoch(epochs[i], TODAY_NS, TODAY_NS + DAY_NS);
        assert_true(first > epochs[i] + 1000);
        assert_int_equal(restore_epoch(epochs[i], TODAY_NS, TODAY_NS + DAY_NS + SECOND_NS), first + 2);
    }
}

static void the_order_of_restores_counts_and_not_that_of_backups(void **state)
{
    (void)state;
    const uint32_t first = restore_epoch(7, TODAY_NS - DAY_NS, TODAY_NS);
    const uint32_t second = restore_epoch(first + 3, TODAY_NS + 5 * SECOND_NS, TODAY_NS + 10 * SECOND_NS);
    const uint32_t third = restore_epoch(7, TODAY_NS - DAY_NS, TODAY_NS + 15 * SECOND_NS);
    assert_true(second > first + 3);
    assert_true(third > second);
}

static void a_wrong_clock_still_skips_epochs(void **state)
{
    const uint32_t today = restore_epoch(1, TODAY_NS, TODAY_NS);
    (void)state;
    assert_int_equal(restore_epoch(7, TODAY_NS, 0), 1007);
    assert_int_equal(restore_epoch(today, TODAY_NS, TODAY_NS - DAY_NS), today + 1000);
    assert_int_equal(restore_epoch(7, TODAY_NS, INT64_MAX), INT32_MAX); /* ZooKeeper's zxids are signed. */
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_later_restore_of_one_backup_has_a_later_epoch),
                                       cmocka_unit_test(the_order_of_restores_counts_and_not_that_of_backups),
                                       cmocka_unit_test(a_wrong_clock_still_skips_epochs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
