/* Tests that the pause of a reload does not count as time in which a writer was silent. */
#include "fs/mount/buffer/carry.h"
#include "tests/support/written_world.h"

enum { PAUSE_MS = 60000 };

static struct descriptor *write_half(size_t file)
{
    struct descriptor *fd = world_open_at(&world.fds[file], &world.files[file], PARENT, WRITE);
    world_put(fd, PARENT, 0, "half");
    return fd;
}

static void pause_for_long(size_t expected_parked)
{
    size_t parked;
    written_pause(machine);
    world_pass(PAUSE_MS, true);
    assert_true(written_is_idle(machine, &parked));
    assert_int_equal(parked, expected_parked);
    written_resume(machine, machine->now_ms + PAUSE_MS);
    world_pass(1, true);
    assert_int_equal(world.flight_count, 0);
}

static void a_pause_postpones_the_commit_but_not_the_fence(void **unused)
{
    (void)unused;
    write_half(0);
    const uint64_t written_ms = machine->now_ms;
    pause_for_long(0);
    world_pass(INTERVAL_MS, true);
    assert_int_equal(world.flight_count, 1);
    assert_int_equal(world.flights[0].written_ms, written_ms);
    world_answer(ERR_OK);
}

static void an_announcement_that_awaits_two_files_is_one_parked_call(void **unused)
{
    (void)unused;
    write_half(0);
    write_half(1);
    const struct call *call = world_announce(STRANGER, (struct announcement){0});
    pause_for_long(1);
    world_pass(REWRITE_GRACE_MS, true);
    world_answer(ERR_OK);
    world_answer(ERR_OK);
    assert_false(call->waits);
}

static void a_reader_goes_on_waiting(void **unused)
{
    (void)unused;
    struct visit visit = {.kind = VISIT_LOOKS, .may_wait = true, .family = {.count = 1, .pids = {STRANGER}}};
    world_empty(write_half(0), PARENT);
    written_queue(machine, world.files->written, &visit);
    assert_null(written_next_visit(machine, false));
    pause_for_long(1);
    assert_null(written_next_visit(machine, false));
    assert_ptr_equal(written_next_visit(machine, true), &visit);
}

static void a_commit_in_flight_is_awaited(void **unused)
{
    (void)unused;
    size_t parked;
    world_flush(write_half(0));
    written_pause(machine);
    assert_false(written_is_idle(machine, &parked));
    world_answer(ERR_OK);
    assert_true(written_is_idle(machine, &parked));
}

static void an_earlier_release_is_told_to_keep_the_writes_after_a_kill(void **)
{
    struct exported_file exported;
    written_export_file(write_half(0)->file, &exported);
    assert_true(exported.record.buffer.is_spared);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_pause_postpones_the_commit_but_not_the_fence),
        CASE(an_announcement_that_awaits_two_files_is_one_parked_call),
        CASE(a_reader_goes_on_waiting),
        CASE(a_commit_in_flight_is_awaited),
        CASE(an_earlier_release_is_told_to_keep_the_writes_after_a_kill),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
