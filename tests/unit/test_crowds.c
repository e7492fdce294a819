/* Tests when a writer waits for the events of its directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fs/mount/base/crowds.h"
#include "proto/base/limits.h"

enum { SPOOL = 7, WRITER = 100, REQUEST = 40, JOB = 5, NOW = 10000, LATER = NOW + 300 };

static int make_crowded(void **state)
{
    *state = crowds_new();
    crowds_set_crowded(*state, SPOOL, NOW);
    return 0;
}

static int free_crowds(void **state)
{
    crowds_free(*state);
    return 0;
}

static bool is_moving(struct crowds *crowds, uint64_t first_job, uint64_t now_ms)
{
    return now_ms < crowds_moving_until_ms(crowds, SPOOL, first_job, now_ms);
}

static void only_the_first_request_of_a_change_may_wait(void **state)
{
    assert_true(crowds_admit(*state, WRITER));
    assert_false(crowds_admit(*state, WRITER));
    assert_true(crowds_admit(*state, WRITER + 1));
    crowds_note_writer(*state, WRITER, SPOOL + 1, REQUEST);
    assert_true(crowds_admit(*state, WRITER));
    assert_false(crowds_admit(*state, 0));
}

static void nobody_waits_twice_for_a_stuck_event(void **state)
{
    assert_true(is_moving(*state, JOB, NOW));
    assert_true(is_moving(*state, JOB, NOW + 1));
    assert_false(is_moving(*state, JOB, NOW + CROWDS_IDLE_MS));
    crowds_note_writer(*state, WRITER, SPOOL, REQUEST);
    crowds_note_reply(*state, REQUEST, LATER);
    assert_false(is_moving(*state, JOB, LATER));
    assert_true(is_moving(*state, JOB + 1, LATER));
}

static void the_wait_outlasts_another_writers_commit(void **state)
{
    crowds_note_writer(*state, WRITER, SPOOL, REQUEST);
    assert_true(is_moving(*state, JOB, NOW));
    crowds_note_reply(*state, REQUEST + 2, NOW);
    assert_true(is_moving(*state, JOB, LATER));
    crowds_note_reply(*state, REQUEST, LATER + 1);
    assert_true(is_moving(*state, JOB, LATER + CROWDS_IDLE_MS));
    assert_false(is_moving(*state, JOB, LATER + 1 + CROWDS_IDLE_MS));
}

static void a_calm_directory_makes_room_for_another(void **state)
{
    const uint64_t last = SPOOL + LIMIT_CROWDED, calm_ms = NOW + CROWDS_CROWDED_MS;
    for (uint64_t id = SPOOL; id <= last; id++)
        crowds_set_crowded(*state, id, NOW);
    assert_true(crowds_is_crowded(*state, SPOOL, LATER));
    assert_false(crowds_is_crowded(*state, last, LATER));
    assert_false(crowds_is_crowded(*state, 0, calm_ms));
    crowds_set_crowded(*state, last, calm_ms);
    assert_true(crowds_is_crowded(*state, last, calm_ms));
    assert_false(crowds_is_crowded(*state, SPOOL + 1, calm_ms));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_crowded, free_crowds)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_first_request_of_a_change_may_wait),
        TEST(nobody_waits_twice_for_a_stuck_event),
        TEST(the_wait_outlasts_another_writers_commit),
        TEST(a_calm_directory_makes_room_for_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
