/* Tests which inodes a new worker assumes that the kernel knows, after the previous worker has answered lookups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/cache/inode.h"
#include "replica/os/clock.h"

enum { DIRECTORY = 7, NEVER_LOOKED_AT = 8 };

static struct handover *handover;

/* The previous worker has answered three lookups of the directory. */
static struct inodes *next_worker(void)
{
    handover = handover_new();
    assert_non_null(handover);
    struct inodes *before = inodes_new(handover);
    inodes_count(before, DIRECTORY, 3);
    inodes_free(before);
    atomic_store(&handover->init_len, 1); /* This marks the mount as one that a worker has served. */
    struct inodes *inodes = inodes_new(handover);
    assert_true(inodes_known(inodes, DIRECTORY));
    assert_false(inodes_known(inodes, NEVER_LOOKED_AT));
    return inodes;
}

static void assert_doubted(struct inodes *inodes, uint64_t before_ms, bool doubted)
{
    size_t count;
    uint64_t *ids = inodes_doubted(inodes, before_ms, &count);
    assert_int_equal(count, doubted);
    if (doubted)
        assert_int_equal(ids[0], DIRECTORY);
    free(ids);
}

/* The FORGET may cover only some of the lookups that the previous worker answered. */
static void one_that_was_looked_up_before_only_is_doubted(void **state)
{
    (void)state;
    struct inodes *inodes = next_worker();
    inodes_count(inodes, DIRECTORY, -2);
    assert_true(inodes_known(inodes, DIRECTORY));
    assert_doubted(inodes, UINT64_MAX, true);
    inodes_settle(inodes, DIRECTORY, UINT64_MAX, false);
    assert_false(inodes_known(inodes, DIRECTORY));
    inodes_count(inodes, DIRECTORY, 2); /* from here on the count is known */
    inodes_count(inodes, DIRECTORY, -1);
    assert_true(inodes_known(inodes, DIRECTORY));
    inodes_count(inodes, DIRECTORY, -1);
    assert_false(inodes_known(inodes, DIRECTORY));
    assert_doubted(inodes, UINT64_MAX, false);
    inodes_free(inodes);
}

/* The kernel drops the inode, looks the directory up again, and only then sends the FORGET for the first inode. */
static void one_that_was_looked_up_anew_stays(void **state)
{
    (void)state;
    struct inodes *inodes = next_worker();
    inodes_count(inodes, DIRECTORY, 1);
    inodes_count(inodes, DIRECTORY, -3);
    assert_true(inodes_known(inodes, DIRECTORY));
    assert_doubted(inodes, UINT64_MAX, true);
    inodes_settle(inodes, DIRECTORY, UINT64_MAX, true);
    assert_true(inodes_known(inodes, DIRECTORY));
    assert_doubted(inodes, UINT64_MAX, false);
    inodes_free(inodes);
}

static void one_that_the_kernel_does_not_have_goes(void **state)
{
    (void)state;
    size_t count;
    struct inodes *inodes = next_worker();
    inodes_count(inodes, DIRECTORY, 1);
    inodes_count(inodes, DIRECTORY, -4);
    uint64_t doubted_ms = clock_ms();
    assert_doubted(inodes, doubted_ms - 1, false);
    inodes_settle(inodes, DIRECTORY, doubted_ms - 1, false); /* The kernel has looked the inode up since that time. */
    assert_true(inodes_known(inodes, DIRECTORY));
    inodes_settle(inodes, DIRECTORY, UINT64_MAX, false);
    assert_false(inodes_known(inodes, DIRECTORY));
    assert_doubted(inodes, UINT64_MAX, false);
    uint64_t *forgotten = inodes_take_forgotten(inodes, &count);
    assert_int_equal(count, 1);
    assert_int_equal(forgotten[0], DIRECTORY);
    free(forgotten);
    inodes_free(inodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_that_was_looked_up_before_only_is_doubted),
                                       cmocka_unit_test(one_that_was_looked_up_anew_stays),
                                       cmocka_unit_test(one_that_the_kernel_does_not_have_goes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
