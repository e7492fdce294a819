/* Tests when the rewrites of a descriptor that stays open are finished, and how long each wait of the machine lasts.
 * The times are those of WRITING in pactfs-semantics(7). */
#include "tests/support/written_world.h"

static struct descriptor *open_writer(int32_t pid)
{
    return world_open_at(&world.fds[pid], world.files, pid, WRITE);
}

/* Unlike world_actor_of, this actor takes no time. */
static const struct actor parent = {.family = {.count = 1, .pids = {PARENT}}};

static void put_at(struct descriptor *fd, uint64_t offset, const char *text)
{
    assert_int_equal(written_write(machine, fd, &parent, offset, bytes_of_text(text)), ERR_OK);
    world_take_outputs();
}

static void cut_to(struct descriptor *fd, uint64_t size)
{
    assert_int_equal(written_resize(machine, fd, &parent, size), ERR_OK);
    world_take_outputs();
}

/* Returns a descriptor whose first version is committed. */
static struct descriptor *open_daemon(void)
{
    struct descriptor *fd = open_writer(PARENT);
    put_at(fd, 0, "00000000");
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_OK);
    return fd;
}

static void assert_commit_after(uint64_t ms, const char *expected)
{
    char text[16] = "";
    for (; ms; ms--) {
        assert_int_equal(world.flight_count, 0);
        world_pass(1, true);
    }
    assert_int_equal(world.flight_count, 1);
    world_answer(ERR_OK);
    data_read(world.files->tree.data, 0, text, sizeof text - 1);
    assert_string_equal(text, expected);
}

static struct visit visit_of(enum visit_kind kind)
{
    return (struct visit){.kind = kind, .may_wait = true, .family = {.count = 1, .pids = {STRANGER}}};
}

static void assert_wait_of(enum visit_kind kind, uint64_t ms)
{
    struct visit visit = visit_of(kind);
    written_queue(machine, world.files->written, &visit);
    for (; ms; ms--) {
        assert_null(written_next_visit(machine, false));
        world_pass(1, false);
    }
    assert_ptr_equal(written_next_visit(machine, false), &visit);
}

static void the_timer_waits_for_a_pause(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    put_at(fd, 0, "11111111");
    world_pass(INTERVAL_MS - 5, true);
    put_at(fd, 0, "22");
    world_pass(10, true);
    put_at(fd, 2, "22");
    cut_to(fd, 4);
    assert_commit_after(150, "2222");
}

static void a_start_commits_a_rewrite_that_is_due(void **unused)
{
    (void)unused;
    struct descriptor *fds[] = {open_daemon(), open_writer(CHILD)};
    for (int ms = 0; ms < INTERVAL_MS + 7; ms += 7) {
        assert_int_equal(world.flight_count, 0);
        put_at(fds[ms % 2], 0, ms % 2 ? "1111" : "2222");
        world_pass(7, true);
        put_at(fds[ms % 2], 4, ms % 2 ? "1111" : "2222");
    }
    assert_commit_after(0, "22222222");
}

static void repeated_truncations_are_committed(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    for (int i = 0; i < 9; i++) {
        cut_to(fd, 0);
        world_pass(100, true);
    }
    assert_commit_after(100, "");
}

static void an_announcement_waits_for_a_pause_or_100_ms(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    cut_to(fd, 0);
    world_announce(STRANGER, (struct announcement){.releases = true});
    put_at(fd, 0, "1");
    assert_commit_after(20, "1");
    cut_to(fd, 0);
    world_announce(STRANGER, (struct announcement){.releases = true});
    assert_commit_after(100 - 1, ""); /* The announcement took a millisecond. */
}

static void an_announcement_does_not_wait_for_a_change_in_place(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    put_at(fd, 0, "1");
    put_at(fd, 4, "1");
    world_announce(STRANGER, (struct announcement){0});
    assert_commit_after(0, "10001000");
}

static void a_second_rewrite_in_a_first_version_gets_its_own_time(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_writer(PARENT);
    put_at(fd, 0, "11111111");
    world_announce(STRANGER, (struct announcement){0});
    world_pass(90, true);
    put_at(fd, 0, "2222");
    world_pass(15, true);
    put_at(fd, 4, "2222");
    assert_commit_after(20, "22222222");
}

static void a_slow_writer_gets_a_longer_pause(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    cut_to(fd, 0);
    world_pass(60, true);
    put_at(fd, 0, "1");
    cut_to(fd, 0);
    put_at(fd, 0, "2");
    assert_wait_of(VISIT_LOOKS, 150 + 2 * 60);
}

static void a_header_belongs_to_its_data(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    cut_to(fd, 0);
    put_at(fd, 0, "?data");
    world_announce(STRANGER, (struct announcement){0});
    put_at(fd, 0, "4");
    assert_commit_after(20, "4data");
}

static void waiting_calls_go_before_the_next_rewrite(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_daemon();
    struct visit reader = visit_of(VISIT_SCANS), writer = {.kind = VISIT_RESTARTS};
    put_at(fd, 0, "1111");
    written_queue(machine, fd->file, &reader);
    assert_false(written_must_give_way(machine, fd, (struct edit){EDIT_PUT, 4, bytes_of_text("1")}));
    assert_null(written_next_visit(machine, false));
    assert_true(written_must_give_way(machine, fd, (struct edit){EDIT_PUT, 0, bytes_of_text("2")}));
    written_queue(machine, fd->file, &writer);
    assert_ptr_equal(written_next_visit(machine, false), &reader);
    assert_ptr_equal(written_next_visit(machine, false), &writer);
}

static void a_new_worker_knows_that_the_descriptor_stays_open(void **unused)
{
    (void)unused;
    open_daemon();
    world_replace_worker();
    put_at(world.fds[PARENT].descriptor, 0, "1");
    assert_wait_of(VISIT_SCANS, 150);
}

static void only_a_truncation_passes_a_silent_stream(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_writer(PARENT);
    world_empty(fd, PARENT);
    fd->bookmark->is_stream = true;
    world_pass(50, true);
    put_at(fd, 0, "begun");
    assert_wait_of(VISIT_EMPTIES, 100);
    assert_wait_of(VISIT_LOOKS, 1000 - 100);
}

static void a_reader_that_waits_at_the_end_enters_no_other_version(void **unused)
{
    (void)unused;
    struct descriptor *reader = world_open_at(&world.fds[STRANGER], world.files, STRANGER, READ);
    struct descriptor *fd = open_writer(PARENT);
    struct visit visit = visit_of(VISIT_LOOKS);
    struct data *data;
    for (uint64_t offset = 0; offset <= 8; offset += 8) {
        assert_int_equal(written_read(machine, reader, &visit, offset, 8, &data), ERR_OK);
        data_unref(data);
    }
    world_empty(fd, PARENT);
    put_at(fd, 0, "........");
    assert_int_equal(written_read(machine, reader, &visit, 8, 8, &data), ERR_BUSY);
    world_flush(fd);
    world_empty(fd, PARENT);
    put_at(fd, 0, "a longer version");
    world_flush(fd);
    assert_int_equal(written_read(machine, reader, &visit, 8, 8, &data), ERR_OK);
    assert_int_equal(data_size(data), 8);
    data_unref(data);
    world_answer(ERR_OK);
    world_answer(ERR_OK);
}

static void an_open_waits_3_seconds_for_a_commit(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_writer(PARENT);
    put_at(fd, 0, "1");
    world_flush(fd);
    assert_wait_of(VISIT_OPENS, 3000);
    world_answer(ERR_OK);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(the_timer_waits_for_a_pause),
        CASE(a_start_commits_a_rewrite_that_is_due),
        CASE(repeated_truncations_are_committed),
        CASE(an_announcement_waits_for_a_pause_or_100_ms),
        CASE(an_announcement_does_not_wait_for_a_change_in_place),
        CASE(a_second_rewrite_in_a_first_version_gets_its_own_time),
        CASE(a_slow_writer_gets_a_longer_pause),
        CASE(a_header_belongs_to_its_data),
        CASE(waiting_calls_go_before_the_next_rewrite),
        CASE(a_new_worker_knows_that_the_descriptor_stays_open),
        CASE(only_a_truncation_passes_a_silent_stream),
        CASE(a_reader_that_waits_at_the_end_enters_no_other_version),
        CASE(an_open_waits_3_seconds_for_a_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
