/* Tests which inodes the mount assumes that the kernel knows, mostly after a previous worker has answered lookups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/unnamed.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_nodeid.h"
#include "proto/os/clock.h"

enum { DIRECTORY = 7, NEVER_LOOKED_AT = 8 };

static struct handover *handover;

/* The previous worker has answered three lookups of the directory. */
static struct inodes *next_worker(void)
{
    handover = handover_map(-1);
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

enum { LINKED = 9 };

/* The file is opened without a name, and then linked. Each of the two calls is a lookup. */
static fuse_ino_t link_unnamed(struct inodes *inodes, uint64_t id)
{
    const fuse_ino_t nodeid = unnamed_new(handover);
    inodes_count(inodes, nodeid, 1);
    inodes_set_named(inodes, nodeid, id);
    inodes_count(inodes, id, 1);
    return nodeid;
}

static void a_linked_file_keeps_its_nodeid_until_the_kernel_forgets_it(void **state)
{
    (void)state;
    handover = handover_map(-1);
    struct inodes *inodes = inodes_new(handover);
    for (uint64_t id = LINKED; id < LINKED + 3; id++) {
        const fuse_ino_t nodeid = link_unnamed(inodes, id);
        inodes_count(inodes, nodeid, -1);
        assert_int_equal(inodes_nodeid(inodes, id), nodeid);
        assert_int_equal(inodes_named(inodes, nodeid), id);
        inodes_count(inodes, nodeid, -1);
        assert_int_equal(inodes_nodeid(inodes, id), id);
        assert_false(inodes_kept(inodes, id) || inodes_kept(inodes, nodeid));
    }
    assert_int_equal(handover->named_count, 1);
    inodes_free(inodes);
}

static void the_next_worker_knows_the_nodeid_of_a_linked_file(void **state)
{
    (void)state;
    handover = handover_map(-1);
    struct inodes *inodes = inodes_new(handover);
    const fuse_ino_t forgotten = link_unnamed(inodes, LINKED), kept = link_unnamed(inodes, LINKED + 1);
    inodes_count(inodes, forgotten, -2);
    inodes_free(inodes);
    atomic_store(&handover->init_len, 1);
    inodes = inodes_new(handover);
    assert_int_equal(inodes_named(inodes, forgotten), 0);
    assert_int_equal(inodes_nodeid(inodes, LINKED + 1), kept);
    inodes_count(inodes, kept, -2);
    inodes_settle(inodes, LINKED + 1, UINT64_MAX, false);
    assert_int_equal(inodes_named(inodes, kept), 0);
    inodes_free(inodes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(one_that_was_looked_up_before_only_is_doubted),
                                       cmocka_unit_test(one_that_was_looked_up_anew_stays),
                                       cmocka_unit_test(one_that_the_kernel_does_not_have_goes),
                                       cmocka_unit_test(a_linked_file_keeps_its_nodeid_until_the_kernel_forgets_it),
                                       cmocka_unit_test(the_next_worker_knows_the_nodeid_of_a_linked_file)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
