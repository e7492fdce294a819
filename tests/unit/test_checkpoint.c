/* Tests that a section of a checkpoint disturbs no program that lacks the section, as writer or as reader. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/mman.h>
#include <unistd.h>

#include <cmocka.h>

#include "fs/mount/base/checkpoint.h"

enum { RECORDS = 10000, FIRST_IN_SECTION = 500000 }; /* So many records fill a stream's buffer twice. */
#define GIB_OFFSET ((off_t)1 << 30)

static int fd;

static int open_file(void **unused)
{
    (void)unused;
    fd = memfd_create("checkpoint", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    return fd < 0;
}

static int close_file(void **unused)
{
    (void)unused;
    return close(fd);
}

static void write_lists(bool with_section)
{
    struct checkpoint *checkpoint = checkpoint_create(fd);
    for (uint64_t i = 0; i < RECORDS; i++) {
        checkpoint_put(checkpoint, &i, sizeof i);
        if (with_section)
            checkpoint_put(checkpoint_section(checkpoint, SECTION_VIEW), &(uint64_t){FIRST_IN_SECTION + i}, sizeof i);
    }
    checkpoint_end_list(checkpoint);
    assert_int_equal(checkpoint_close(checkpoint), 0);
}

static void expect_list(struct checkpoint *series, uint64_t first, uint64_t count)
{
    uint64_t expected = first;
    for (uint64_t found; checkpoint_next(series, &found, sizeof found); expected++)
        assert_int_equal(found, expected);
    assert_int_equal(expected, first + count);
}

static void expect_lists(uint64_t in_section)
{
    struct checkpoint *checkpoint = checkpoint_open(fd);
    expect_list(checkpoint_section(checkpoint, SECTION_VIEW), FIRST_IN_SECTION, in_section);
    expect_list(checkpoint, 0, RECORDS);
    assert_int_equal(checkpoint_close(checkpoint), 0);
}

static void expect_record_at(off_t offset, uint64_t value)
{
    uint64_t record[2];
    assert_int_equal(pread(fd, record, sizeof record, offset), sizeof record);
    assert_int_equal(record[0], sizeof value);
    assert_int_equal(record[1], value);
}

static void each_series_has_its_released_place(void **unused)
{
    (void)unused;
    write_lists(true);
    expect_lists(RECORDS);
    expect_record_at(2 * sizeof(uint64_t) * (RECORDS - 1), RECORDS - 1);
    expect_record_at(GIB_OFFSET, FIRST_IN_SECTION);
}

static void a_missing_section_is_empty(void **unused)
{
    (void)unused;
    write_lists(true);
    write_lists(false);
    expect_lists(0);
}

static void an_unknown_section_is_ignored(void **unused)
{
    (void)unused;
    write_lists(false);
    assert_int_equal(pwrite(fd, "later", 5, SECTION_END * GIB_OFFSET), 5);
    expect_lists(0);
}

static void a_failed_put_in_a_section_fails_the_checkpoint(void **unused)
{
    (void)unused;
    struct checkpoint *checkpoint = checkpoint_create(fd);
    assert_int_equal(fcntl(fd, F_ADD_SEALS, F_SEAL_GROW), 0);
    checkpoint_put(checkpoint_section(checkpoint, SECTION_VIEW), "x", 1);
    assert_int_equal(checkpoint_close(checkpoint), EPERM);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(each_series_has_its_released_place, open_file, close_file),
        cmocka_unit_test_setup_teardown(a_missing_section_is_empty, open_file, close_file),
        cmocka_unit_test_setup_teardown(an_unknown_section_is_ignored, open_file, close_file),
        cmocka_unit_test_setup_teardown(a_failed_put_in_a_section_fails_the_checkpoint, open_file, close_file),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
