/* Tests when a writer waits for the events of its directory. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fs/mount/base/turns.h"
#include "proto/base/limits.h"

enum { SPOOL = 7, WRITER = 100, REQUEST = 40, JOB = 5, NOW = 10000, LATER = NOW + 300 };

static int make_crowded(void **state)
{
    *state = turns_new();
    turns_set_crowded(*state, SPOOL, NOW);
    return 0;
}

static int free_turns(void **state)
{
    turns_free(*state);
    return 0;
}

static bool is_moving(struct turns *turns, uint64_t first_job, uint64_t now_ms)
{
    return now_ms < turns_moving_until_ms(turns, SPOOL, first_job, now_ms);
}

static void only_the_first_request_of_a_change_may_wait(void **state)
{
    assert_true(turns_admit(*state, WRITER));
    assert_false(turns_admit(*state, WRITER));
    assert_true(turns_admit(*state, WRITER + 1));
    turns_note_writer(*state, WRITER, SPOOL + 1, REQUEST);
    assert_true(turns_admit(*state, WRITER));
    assert_false(turns_admit(*state, 0));
}

static void nobody_waits_twice_for_a_stuck_event(void **state)
{
    assert_true(is_moving(*state, JOB, NOW));
    assert_true(is_moving(*state, JOB, NOW + 1));
    assert_false(is_moving(*state, JOB, NOW + TURNS_IDLE_MS));
    turns_note_writer(*state, WRITER, SPOOL, REQUEST);
    turns_note_reply(*state, REQUEST, LATER);
    assert_false(is_moving(*state, JOB, LATER));
    assert_true(is_moving(*state, JOB + 1, LATER));
}

static void the_wait_outlasts_another_writers_commit(void **state)
{
    turns_note_writer(*state, WRITER, SPOOL, REQUEST);
    assert_true(is_moving(*state, JOB, NOW));
    turns_note_reply(*state, REQUEST + 2, NOW);
    assert_true(is_moving(*state, JOB, LATER));
    turns_note_reply(*state, REQUEST, LATER + 1);
    assert_true(is_moving(*state, JOB, LATER + TURNS_IDLE_MS));
    assert_false(is_moving(*state, JOB, LATER + 1 + TURNS_IDLE_MS));
}

static void a_calm_directory_makes_room_for_another(void **state)
{
    const uint64_t last = SPOOL + LIMIT_CROWDED, calm_ms = NOW + TURNS_CROWDED_MS;
    for (uint64_t id = SPOOL; id <= last; id++)
        turns_set_crowded(*state, id, NOW);
    assert_true(turns_is_crowded(*state, SPOOL, LATER));
    assert_false(turns_is_crowded(*state, last, LATER));
    assert_false(turns_is_crowded(*state, 0, calm_ms));
    turns_set_crowded(*state, last, calm_ms);
    assert_true(turns_is_crowded(*state, last, calm_ms));
    assert_false(turns_is_crowded(*state, SPOOL + 1, calm_ms));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_crowded, free_turns)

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
