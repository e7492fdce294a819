/* Tests the state machine of open files alone: the transitions of its table, and the order of its commits. */
#include <string.h>

#include "tests/support/written_world.h"

enum { TEXT_BYTES = 64 };

static struct file *const the_file = &world.files[0];

static struct descriptor *open_fd(int32_t pid, unsigned flags)
{
    struct fd *fd = world.fds;
    while (fd->descriptor)
        fd++;
    return world_open_at(fd, the_file, pid, flags);
}

static struct descriptor *open_emptied(int32_t pid)
{
    struct descriptor *descriptor = open_fd(pid, WRITE);
    world_empty(descriptor, pid);
    return descriptor;
}

static void assert_text(const struct data *data, const char *expected)
{
    char text[TEXT_BYTES] = "";
    assert_int_equal(data_read(data, 0, text, sizeof text - 1), strlen(expected));
    assert_string_equal(text, expected);
}

static void assert_committed(const char *expected)
{
    assert_text(the_file->tree.data, expected);
}

/* The read begins at offset 1, because a second read of offset 0 would move the descriptor on. */
static void assert_seen(struct descriptor *descriptor, int32_t pid, const char *expected)
{
    struct visit visit = {.family = world_actor_of(pid).family};
    struct data *data;
    assert_int_equal(written_read(machine, descriptor, &visit, 1, 1, &data), ERR_OK);
    assert_text(data, expected);
    data_unref(data);
}

static void assert_ended(const struct call *call, int code)
{
    assert_false(call->waits);
    assert_int_equal(call->waiter.code, code);
}

static void a_rewrite_is_one_commit_at_its_close(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_emptied(PARENT);
    world_pass(5 * INTERVAL_MS, true);
    assert_int_equal(machine->versions->state, PENDING_EMPTY);
    world_put(fd, PARENT, 0, "ne");
    world_put(fd, PARENT, 2, "w");
    assert_int_equal(machine->versions->state, PENDING_WRITTEN);
    const struct call *call = world_flush(fd);
    assert_true(call->waits && world.flight_count == 1);
    world_answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed("new");
    assert_null(machine->versions);
}

static void a_truncation_is_committed_by_a_close_or_an_append(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_emptied(PARENT);
    assert_ended(world_announce(PARENT, (struct announcement){.releases = true}), ERR_OK);
    world_append(fd, PARENT, "tail");
    world_answer(ERR_OK);
    assert_committed("tail");
    world_empty(fd, PARENT);
    world_flush(fd);
    world_answer(ERR_OK);
    assert_committed("");
}

static void the_timer_commits_writes_and_new_files(void **unused)
{
    (void)unused;
    world_make_unborn(the_file);
    struct descriptor *fd = open_fd(PARENT, WRITE | CREATE);
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_OK);
    assert_int_equal(the_file->tree.state, FILE_NAMED);
    world_put(fd, PARENT, 0, "data");
    world_pass(INTERVAL_MS - 1, true);
    world_pass(1, false);
    assert_int_equal(world.flight_count, 0);
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_OK);
    assert_committed("data");
}

/* The check of the path is due just before the write, and is in flight when the write's interval ends. */
static void a_write_that_is_due_follows_the_commit_in_flight(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, WRITE | UNCONFIRMED);
    world_empty(fd, PARENT);
    world_put(fd, PARENT, 0, "data");
    world_pass(INTERVAL_MS, true);
    assert_int_equal(world.flight_count, 1);
    world_answer(ERR_OK);
    assert_int_equal(world.flight_count, 1);
    world_put(fd, PARENT, 4, " and more");
    world_answer(ERR_OK);
    assert_committed("data");
    assert_int_equal(world.flight_count, 0);
}

static void an_announcement_waits_for_the_writes_of_its_family(void **unused)
{
    (void)unused;
    world_put(open_emptied(PARENT), PARENT, 0, "new");
    assert_ended(world_announce(STRANGER, (struct announcement){0}), ERR_OK);
    const struct call *call = world_announce(CHILD, (struct announcement){0});
    assert_true(call->waits);
    world_answer(ERR_QUOTA);
    assert_ended(call, ERR_QUOTA);
    assert_ended(world_announce(PARENT, (struct announcement){.named = {the_file->written}}), ERR_QUOTA);
}

static void an_announcement_gives_a_late_first_content_a_moment(void **unused)
{
    (void)unused;
    world_make_unborn(the_file);
    struct descriptor *fd = open_fd(PARENT, WRITE | CREATE);
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_OK);
    world_put(fd, PARENT, 0, "late");
    const struct call *call = world_announce(STRANGER, (struct announcement){0});
    assert_true(call->waits && !world.flight_count);
    world_put(fd, PARENT, 4, " text");
    world_pass(REWRITE_GRACE_MS, true);
    world_answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed("late text");
}

static void that_moment_is_given_while_the_empty_file_is_on_its_way(void **unused)
{
    (void)unused;
    world_make_unborn(the_file);
    struct descriptor *fd = open_fd(PARENT, WRITE | CREATE);
    world_pass(INTERVAL_MS, true);
    world_put(fd, PARENT, 0, "late");
    world_announce(STRANGER, (struct announcement){0});
    world_answer(ERR_OK);
    assert_int_equal(world.flight_count, 0);
    world_pass(REWRITE_GRACE_MS, true);
    world_answer(ERR_OK);
    assert_committed("late");
}

static void a_kill_before_the_first_write_leaves_the_old_version(void **)
{
    struct descriptor *fd = open_emptied(PARENT);
    assert_ended(world_close_by(fd, PARENT, true), ERR_OK);
    assert_ended(world_close_by(fd, CHILD, false), ERR_OK);
    assert_ended(world_release(fd), ERR_OK);
    assert_seen(open_fd(CHILD, READ), CHILD, "........");
    assert_true(!machine->versions && !world.flight_count);
}

/* The close of the killed process waits for the commit. */
static void assert_kill_commits(struct descriptor *fd, const char *expected)
{
    const struct call *call = world_close_by(fd, PARENT, true);
    assert_true(call->waits);
    world_answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed(expected);
}

static void truncate_to_zero(struct descriptor *fd)
{
    const struct actor actor = world_actor_of(PARENT);
    assert_int_equal(written_resize(machine, fd, &actor, 0), ERR_OK);
}

static void a_kill_commits_the_writes(void **)
{
    struct descriptor *fd = open_emptied(PARENT);
    world_put(fd, PARENT, 0, "half");
    assert_kill_commits(fd, "half");
}

/* The truncation of a journal is the commit of its transaction. */
static void a_kill_commits_an_ftruncate(void **)
{
    struct descriptor *fd = open_fd(PARENT, WRITE);
    truncate_to_zero(fd);
    assert_kill_commits(fd, "");
}

static void a_kill_commits_a_truncation_that_has_replaced_writes(void **)
{
    struct descriptor *first = open_emptied(PARENT);
    world_put(first, PARENT, 0, "journal");
    assert_ended(world_close_by(open_emptied(PARENT), PARENT, true), ERR_OK);
    assert_kill_commits(first, "");
}

static void a_kill_takes_a_truncation_back_to_the_last_change_in_place(void **)
{
    world_put(open_fd(STRANGER, WRITE), STRANGER, 0, "new");
    struct descriptor *second = open_emptied(PARENT);
    world_close_by(second, PARENT, true);
    world_answer(ERR_OK);
    assert_ended(world_release(second), ERR_OK);
    assert_committed("new.....");
    assert_null(machine->versions);
}

static void a_kill_before_the_first_write_leaves_another_rewrite_to_its_writer(void **)
{
    struct descriptor *killed = open_emptied(PARENT), *other = open_emptied(STRANGER);
    world_put(other, STRANGER, 0, "half");
    assert_ended(world_close_by(killed, PARENT, true), ERR_OK);
    assert_ended(world_release(killed), ERR_OK);
    assert_int_equal(machine->versions->state, PENDING_WRITTEN);
}

static void the_unlock_of_a_killed_process_waits_for_its_writes(void **)
{
    struct descriptor *lock = world_open_at(&world.fds[1], &world.files[1], PARENT, READ | WRITE);
    world_put(open_emptied(PARENT), PARENT, 0, "half");
    struct call *call = world_new_call(true);
    struct flush flush = {.family = world_actor_of(PARENT).family, .unlocks = true};
    for (enum question asked; (asked = written_flush(machine, lock, &flush, &call->waiter));)
        flush.answers[asked] = answer_if(asked == ASK_KILLED);
    assert_true(world_await(call)->waits);
    world_answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed("half");
}

static void a_page_is_a_write_of_each_mapper_although_the_creator_only_reads(void **unused)
{
    (void)unused;
    world_make_unborn(the_file);
    open_fd(PARENT, READ | CREATE);
    struct descriptor *carrier = open_fd(CHILD, READ | WRITE), *other = open_fd(STRANGER, READ | WRITE);
    world_store(carrier, 0, "page");
    world_close_by(other, STRANGER, false);
    assert_int_equal(world.flight_count, 1);
    world_answer(ERR_OK);
    assert_committed("page");
}

static void a_bare_truncation_spares_appends_that_race_with_its_commit(void **unused)
{
    (void)unused;
    const struct call *call = world_close_by(open_emptied(PARENT), PARENT, false);
    for (int attempt = 0; attempt < 2; attempt++) {
        world_edit_tree(the_file, &(struct edit){EDIT_APPEND, 0, bytes_of_text("+")}, 1);
        world_answer(ERR_OK);
    }
    assert_ended(call, ERR_OK);
    assert_committed("++");
}

static void a_bare_truncation_removes_an_earlier_commit_that_arrives_late(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, WRITE | UNCONFIRMED);
    written_empty(machine, fd, &(struct actor){.wall_ns = INT64_MAX}, PARENT);
    world_flush(fd);
    world_replace_remotely(the_file, "earlier");
    world_answer(ERR_OK);
    world_answer(ERR_OK);
    assert_committed("");
}

static void a_lapsed_truncation_keeps_other_rewriters_waiting(void **unused)
{
    (void)unused;
    struct visit visit = {.kind = VISIT_EMPTIES, .may_wait = true, .family = world_actor_of(STRANGER).family};
    struct descriptor *fd = open_emptied(PARENT);
    world_replace_remotely(the_file, "a long remote version");
    assert_true(written_must_wait(machine, the_file->written, &visit));
    written_queue(machine, the_file->written, &visit);
    world_put(fd, PARENT, 0, "own");
    assert_null(written_next_visit(machine, false));
    world_close_by(fd, PARENT, false);
    assert_ptr_equal(written_next_visit(machine, false), &visit);
    world_answer(ERR_OK);
    assert_committed("own");
}

static void a_new_worker_keeps_them_waiting_too(void **unused)
{
    (void)unused;
    const struct visit visit = {.kind = VISIT_EMPTIES, .may_wait = true, .family = world_actor_of(STRANGER).family};
    const struct fd *fd = open_emptied(PARENT)->owner;
    world_replace_remotely(the_file, "a long remote version");
    world_replace_worker();
    assert_true(written_must_wait(machine, the_file->written, &visit));
    world_put(fd->descriptor, PARENT, 0, "own");
    world_close_by(fd->descriptor, PARENT, false);
    world_answer(ERR_OK);
    assert_committed("own");
}

static void an_heir_continues_the_version_of_a_killed_writer(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_emptied(PARENT);
    assert_ended(world_close_by(fd, PARENT, true), ERR_OK);
    world_put(fd, CHILD, 0, "heir");
    world_close_by(fd, CHILD, true);
    world_answer(ERR_OK);
    assert_committed("heir");
}

static void an_overtaken_truncation_waits_for_a_write(void **unused)
{
    (void)unused;
    struct descriptor *slow = open_emptied(PARENT), *quick = open_emptied(STRANGER);
    world_put(quick, STRANGER, 0, "quick");
    world_close_by(quick, STRANGER, false);
    world_answer(ERR_OK);
    assert_int_equal(slow->bookmark->rewrite, REWRITE_OVERTAKEN);
    world_put(slow, PARENT, 0, "s");
    world_flush(slow);
    world_answer(ERR_OK);
    assert_committed("s");
}

static void a_write_through_another_descriptor_ends_an_overtaken_truncation(void **unused)
{
    (void)unused;
    struct descriptor *slow = open_emptied(PARENT), *quick = open_emptied(STRANGER);
    world_put(quick, STRANGER, 0, "quick");
    world_close_by(quick, STRANGER, false);
    world_answer(ERR_OK);
    world_put(open_fd(PARENT, WRITE), PARENT, 1, "U");
    world_put(slow, PARENT, 0, "Q");
    world_flush(slow);
    world_answer(ERR_OK);
    assert_committed("QUick");
}

static void a_second_descriptor_of_a_killed_creator_publishes_nothing(void **unused)
{
    (void)unused;
    world_make_unborn(the_file);
    struct descriptor *creator = open_fd(PARENT, WRITE | CREATE), *second = open_fd(PARENT, WRITE);
    world_close_by(creator, PARENT, true);
    world_close_by(second, PARENT, true);
    assert_ended(world_release(creator), ERR_OK);
    assert_false(written_released(machine, creator, (struct author){0}));
    assert_ended(world_release(second), ERR_OK);
    assert_true(written_released(machine, second, (struct author){0}));
    assert_int_equal(world.flight_count, 0);
}

static void a_commit_does_not_repeat_a_mode_that_was_sent_ahead(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, WRITE);
    const struct actor actor = world_actor_of(PARENT);
    world_put(fd, PARENT, 0, "text");
    written_set_attr(the_file->written, &actor, &(struct op_set_attr){.mask = ATTR_MODE, .mode = 0666}, false);
    written_attr_sent(the_file->written, &actor, &(struct op_set_attr){.mask = ATTR_MODE, .mode = 0640});
    world_flush(fd);
    assert_int_equal(world.flights[0].attr.mask, 0);
    world_answer(ERR_OK);
}

static void an_outage_puts_a_commit_off_unless_a_close_waits(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, WRITE);
    world_put(fd, PARENT, 0, "1");
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_NO_QUORUM);
    assert_int_equal(machine->versions->state, PENDING_QUEUED);
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_OK);
    assert_committed("1.......");
    world_put(fd, PARENT, 1, "2");
    const struct call *call = world_flush(fd);
    world_answer(ERR_NO_QUORUM);
    assert_ended(call, ERR_NO_QUORUM);
    assert_true(written_report(machine, fd) == ERR_NO_QUORUM && !machine->versions);
}

static struct descriptor *open_interrupted(void)
{
    struct descriptor *fd = open_emptied(PARENT);
    world_put(fd, PARENT, 0, "half");
    written_interrupted(fd, ERR_INTERRUPTED);
    return fd;
}

static void a_rewrite_without_its_last_write_fails_its_close(void **)
{
    enum pages_fate pages;
    struct descriptor *fd = open_interrupted();
    assert_false(world_close_by(fd, PARENT, false)->waits);
    assert_int_equal(written_flushed(machine, fd, &pages), ERR_IO);
    assert_true(world.loss_count == 1 && !machine->versions);
    assert_committed("........");
}

static void the_close_of_a_refused_rewrite_names_the_cause(void **)
{
    enum pages_fate pages;
    struct descriptor *fd = open_emptied(PARENT);
    written_interrupted(fd, ERR_QUOTA);
    assert_false(world_close_by(fd, PARENT, false)->waits);
    assert_int_equal(written_flushed(machine, fd, &pages), ERR_QUOTA);
    assert_committed("........");
}

/* Neither the timer, nor an unlock, nor a reader's open or fsync may commit or drop the rewrite meanwhile. */
static void a_repeated_write_completes_a_rewrite(void **)
{
    struct descriptor *fd = open_interrupted();
    const struct visit visit = {.kind = VISIT_OPENS, .may_wait = true, .family = world_actor_of(STRANGER).family};
    world_pass(5 * INTERVAL_MS, true);
    assert_ended(world_announce(PARENT, (struct announcement){.releases = true}), ERR_OK);
    assert_false(written_must_wait(machine, the_file->written, &visit));
    written_sync(machine, open_fd(STRANGER, READ), &visit.family, NULL);
    assert_int_equal(machine->versions->state, PENDING_WRITTEN);
    world_put(fd, PARENT, 4, "+rest");
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_OK);
    assert_committed("half+rest");
}

static void a_rename_does_not_publish_an_incomplete_rewrite(void **)
{
    open_interrupted();
    assert_ended(world_announce(PARENT, (struct announcement){.named = {the_file->written}}), ERR_IO);
    open_interrupted();
    assert_ended(world_settle(the_file, PARENT), ERR_IO);
    assert_null(machine->versions);
}

static void a_failed_write_drops_no_change_in_place_and_no_new_file(void **)
{
    struct descriptor *fd = open_fd(PARENT, WRITE);
    world_put(fd, PARENT, 0, "new");
    written_interrupted(fd, ERR_INTERRUPTED);
    assert_kill_commits(fd, "new.....");
    world_make_unborn(the_file);
    world_tell_tree(the_file);
    assert_kill_commits(open_interrupted(), "half");
}

static void an_outage_does_not_commit_a_truncation_without_its_append(void **)
{
    const struct call *call = world_append(open_emptied(PARENT), PARENT, "new");
    world_answer(ERR_NO_QUORUM);
    assert_ended(call, ERR_NO_QUORUM);
    assert_null(machine->versions);
}

static void a_loss_reaches_each_writer_and_drops_later_writes(void **unused)
{
    (void)unused;
    struct descriptor *one = open_fd(PARENT, WRITE), *two = open_fd(STRANGER, WRITE), *idle = open_fd(PARENT, WRITE);
    world_put(one, PARENT, 0, "1");
    world_put(two, STRANGER, 1, "2");
    world_pass(INTERVAL_MS, true);
    world_put(one, PARENT, 2, "3");
    world_answer(ERR_QUOTA);
    assert_true(one->error == ERR_QUOTA && two->error == ERR_QUOTA && !idle->error && !machine->versions);
}

static void a_later_commit_does_not_overtake(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, READ | WRITE);
    world_put(fd, PARENT, 0, "older");
    world_flush(fd);
    world_put(fd, PARENT, 0, "new");
    assert_seen(fd, PARENT, "newer...");
    world_flush(fd);
    assert_true(world.flight_count == 1 && machine->versions->all_next->state == PENDING_QUEUED);
    assert_seen(fd, PARENT, "newer...");
    world_answer(ERR_OK);
    assert_seen(fd, PARENT, "newer...");
    world_answer(ERR_OK);
    assert_committed("newer...");
}

static void the_writes_of_two_processes_are_joined(void **unused)
{
    (void)unused;
    struct descriptor *one = open_fd(PARENT, READ | WRITE), *two = open_fd(STRANGER, READ | WRITE);
    world_put(one, PARENT, 0, "11");
    world_put(two, STRANGER, 1, "22");
    assert_seen(one, PARENT, "122.....");
    world_flush(one);
    world_put(one, PARENT, 2, "3");
    assert_seen(two, STRANGER, "123.....");
    world_answer(ERR_OK);
    assert_committed("122.....");
    assert_seen(one, PARENT, "123.....");
    world_flush(one);
    world_answer(ERR_OK);
    assert_committed("123.....");
}

static void a_commit_outlives_its_descriptor(void **unused)
{
    (void)unused;
    struct descriptor *one = open_fd(PARENT, WRITE), *two = open_fd(STRANGER, READ | WRITE);
    world_put(one, PARENT, 0, "11");
    world_flush(one);
    world_close_fd(one);
    world_put(two, STRANGER, 0, "2");
    assert_seen(two, STRANGER, "21......");
    world_answer(ERR_OK);
    assert_seen(two, STRANGER, "21......");
    world_flush(two);
    world_answer(ERR_OK);
    assert_committed("21......");
}

static void a_reader_keeps_its_version_until_it_locks(void **unused)
{
    (void)unused;
    const struct actor actor = world_actor_of(PARENT);
    struct descriptor *fd = open_fd(PARENT, READ);
    world_replace_remotely(the_file, "remote");
    assert_seen(fd, PARENT, "........");
    written_locked(machine, &actor.family, true);
    assert_seen(fd, PARENT, "remote");
}

static void a_child_sees_its_rewrite_through_an_inherited_descriptor(void **unused)
{
    (void)unused;
    struct descriptor *early = open_fd(PARENT, READ), *late = open_fd(PARENT, READ);
    const struct fd *restored = open_fd(PARENT, READ)->owner;
    struct descriptor *fd = open_emptied(CHILD);
    world_put(fd, CHILD, 0, "child");
    assert_seen(early, CHILD, "child");
    world_flush(fd);
    world_answer(ERR_OK);
    assert_seen(late, CHILD, "child");
    world_replace_worker();
    assert_seen(restored->descriptor, CHILD, "child");
}

static void attributes_do_not_follow_lost_writes(void **unused)
{
    (void)unused;
    world_put(open_fd(PARENT, WRITE), PARENT, 0, "harmless");
    world_set_session(++world.sessions);
    assert_ended(world_settle(the_file, CHILD), ERR_SESSION_EXPIRED);
    assert_ended(world_settle(the_file, STRANGER), ERR_OK);
}

static void a_new_worker_reports_what_the_last_one_had_buffered_or_lost(void **unused)
{
    (void)unused;
    struct descriptor *overtaken = open_emptied(PARENT), *clean = open_emptied(STRANGER);
    world_put(clean, STRANGER, 0, "clean");
    world_close_by(clean, STRANGER, false);
    world_answer(ERR_OK);
    struct descriptor *refused = open_fd(STRANGER, WRITE), *dirty = open_fd(STRANGER, WRITE);
    world_put(refused, STRANGER, 0, "r");
    world_pass(INTERVAL_MS, true);
    world_answer(ERR_QUOTA);
    world_put(dirty, STRANGER, 0, "d");
    const struct fd *fds[] = {overtaken->owner, clean->owner, refused->owner, dirty->owner};
    world_replace_worker();
    for (size_t i = 0; i < 4; i++)
        assert_int_equal(fds[i]->descriptor->error, i < 2 ? ERR_OK : ERR_SESSION_EXPIRED);
}

static void a_queued_append_moves_with_its_descriptor(void **unused)
{
    (void)unused;
    struct file *other = &world.files[1];
    struct descriptor *fd = open_fd(PARENT, WRITE | UNCONFIRMED);
    world_append(open_fd(STRANGER, WRITE), STRANGER, "1");
    const struct call *call = world_append(fd, PARENT, "2");
    (void)world_open_file(other);
    written_move(machine, fd, other->written);
    world_take_outputs();
    world_answer(ERR_OK);
    world_answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed("........1");
    assert_text(other->tree.data, "........2");
}

static void a_reader_stays_behind_a_version_that_moves_away_and_back(void **unused)
{
    (void)unused;
    struct file *other = &world.files[1];
    struct descriptor *writer = open_fd(PARENT, WRITE | UNCONFIRMED);
    struct written_file *first = writer->file;
    world_empty(writer, PARENT);
    world_put(writer, PARENT, 0, "new");
    const struct descriptor *reader = open_fd(PARENT, READ);
    (void)world_open_file(other);
    written_move(machine, writer, other->written);
    written_move(machine, writer, first);
    world_take_outputs();
    assert_non_null(reader->behind_prev);
    assert_int_not_equal(reader->generation, first->versions->generation);
}

static void a_file_is_freed_before_its_commit_is_taken(void **unused)
{
    (void)unused;
    const struct actor actor = world_actor_of(PARENT);
    world_make_unborn(the_file);
    struct descriptor *fd = open_fd(PARENT, READ);
    written_settle(machine, the_file->written, &actor, NULL);
    ((struct fd *)fd->owner)->descriptor = NULL;
    written_free_descriptor(machine, fd);
    world_free_file(the_file);
    world_take_outputs();
    assert_int_equal(world.flight_count, 0);
}

static void a_loss_fails_one_fsync_unless_a_write_has_reported_it(void **unused)
{
    (void)unused;
    struct descriptor *reader = open_fd(STRANGER, READ);
    for (unsigned round = 0; round < 2; round++) {
        struct descriptor *fd = open_emptied(PARENT);
        world_put(fd, PARENT, 0, "lost");
        world_flush(fd);
        world_answer(ERR_QUOTA);
        assert_true(world.loss_count == round + 1 && world.loss.bytes == 4 && world.loss.cause == ERR_QUOTA);
        assert_int_equal((round ? written_report_by_write : written_report)(machine, fd), ERR_QUOTA);
        assert_int_equal(written_report_by_fsync(reader), round ? ERR_OK : ERR_QUOTA);
        assert_int_equal(written_report_by_fsync(reader), ERR_OK);
    }
}

static void commit_text(struct descriptor *descriptor, const char *text, int code)
{
    world_put(descriptor, PARENT, 0, text);
    world_flush(descriptor);
    world_answer(code);
}

static void a_rewrite_replaces_a_loss_except_for_its_descriptor(void **unused)
{
    (void)unused;
    const struct announcement rename = {.named = {world_open_file(the_file)}};
    struct descriptor *broken = open_emptied(PARENT), *reader = open_fd(STRANGER, READ);
    commit_text(broken, "lost", ERR_QUOTA);
    commit_text(open_emptied(PARENT), "good", ERR_OK);
    assert_int_equal(written_report_by_fsync(reader), ERR_OK);
    assert_int_equal(world_announce(PARENT, rename)->waiter.code, ERR_OK);
    assert_int_equal(written_report_by_fsync(broken), ERR_QUOTA);
    world_replace_worker();
    assert_int_equal(world_announce(PARENT, (struct announcement){0})->waiter.code, ERR_OK);
}

static void a_loss_outlasts_an_earlier_rewrite_and_a_later_change_in_place(void **unused)
{
    (void)unused;
    struct descriptor *first = open_emptied(PARENT);
    world_put(first, PARENT, 0, "older");
    world_flush(first);
    struct descriptor *refused = open_emptied(STRANGER);
    world_put(open_fd(CHILD, WRITE), CHILD, 0, "lost");
    written_refused(machine, refused, ERR_QUOTA);
    world_answer(ERR_OK);
    commit_text(open_fd(PARENT, WRITE), "O", ERR_OK);
    assert_committed("Older");
    assert_int_equal(written_report_by_fsync(first), ERR_QUOTA);
}

/* The replicas refuse PARENT's write, for which a rename and a change of attributes by `caller` wait. */
static void assert_calls_after_refusal(unsigned flags, int32_t caller, int expected)
{
    struct descriptor *fd = open_fd(PARENT, flags);
    world_put(fd, PARENT, 0, "lost");
    const struct call *rename = world_announce(caller, (struct announcement){.named = {the_file->written}});
    const struct call *change = world_settle(the_file, caller);
    world_answer(ERR_QUOTA);
    assert_int_equal(rename->waiter.code, expected);
    assert_int_equal(change->waiter.code, expected);
    assert_int_equal(fd->error, ERR_QUOTA);
}

static void a_loss_fails_only_the_calls_of_its_family(void **unused)
{
    (void)unused;
    assert_calls_after_refusal(WRITE, CHILD, ERR_QUOTA);
    assert_calls_after_refusal(WRITE, STRANGER, ERR_OK);
}

static void nobody_renames_a_new_file_that_is_refused(void **unused)
{
    (void)unused;
    world_make_unborn(the_file);
    assert_calls_after_refusal(WRITE | CREATE, STRANGER, ERR_QUOTA);
}

static void a_crash_loses_a_buffer_only_once(void **unused)
{
    (void)unused;
    world_put(open_emptied(PARENT), PARENT, 0, "lost");
    world_replace_worker();
    assert_true(world.loss.bytes == 4 && world.loss.cause == LOSS_BY_CRASH);
    assert_int_equal(written_take_untold(world.fds->descriptor), ERR_SESSION_EXPIRED);
    world.loss_count = 0;
    world_replace_worker();
    assert_int_equal(world.loss_count, 0);
    assert_int_equal(written_take_untold(world.fds->descriptor), ERR_OK);
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_begin, world_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_rewrite_is_one_commit_at_its_close),
        CASE(a_truncation_is_committed_by_a_close_or_an_append),
        CASE(the_timer_commits_writes_and_new_files),
        CASE(a_write_that_is_due_follows_the_commit_in_flight),
        CASE(an_announcement_waits_for_the_writes_of_its_family),
        CASE(an_announcement_gives_a_late_first_content_a_moment),
        CASE(that_moment_is_given_while_the_empty_file_is_on_its_way),
        CASE(a_kill_before_the_first_write_leaves_the_old_version),
        CASE(a_kill_commits_the_writes),
        CASE(a_kill_commits_an_ftruncate),
        CASE(a_kill_commits_a_truncation_that_has_replaced_writes),
        CASE(a_kill_takes_a_truncation_back_to_the_last_change_in_place),
        CASE(a_kill_before_the_first_write_leaves_another_rewrite_to_its_writer),
        CASE(the_unlock_of_a_killed_process_waits_for_its_writes),
        CASE(a_page_is_a_write_of_each_mapper_although_the_creator_only_reads),
        CASE(a_bare_truncation_spares_appends_that_race_with_its_commit),
        CASE(a_bare_truncation_removes_an_earlier_commit_that_arrives_late),
        CASE(a_lapsed_truncation_keeps_other_rewriters_waiting),
        CASE(a_new_worker_keeps_them_waiting_too),
        CASE(an_heir_continues_the_version_of_a_killed_writer),
        CASE(an_overtaken_truncation_waits_for_a_write),
        CASE(a_write_through_another_descriptor_ends_an_overtaken_truncation),
        CASE(a_second_descriptor_of_a_killed_creator_publishes_nothing),
        CASE(a_commit_does_not_repeat_a_mode_that_was_sent_ahead),
        CASE(an_outage_puts_a_commit_off_unless_a_close_waits),
        CASE(a_rewrite_without_its_last_write_fails_its_close),
        CASE(the_close_of_a_refused_rewrite_names_the_cause),
        CASE(a_repeated_write_completes_a_rewrite),
        CASE(a_rename_does_not_publish_an_incomplete_rewrite),
        CASE(a_failed_write_drops_no_change_in_place_and_no_new_file),
        CASE(an_outage_does_not_commit_a_truncation_without_its_append),
        CASE(a_loss_reaches_each_writer_and_drops_later_writes),
        CASE(a_loss_fails_one_fsync_unless_a_write_has_reported_it),
        CASE(a_rewrite_replaces_a_loss_except_for_its_descriptor),
        CASE(a_loss_outlasts_an_earlier_rewrite_and_a_later_change_in_place),
        CASE(a_loss_fails_only_the_calls_of_its_family),
        CASE(nobody_renames_a_new_file_that_is_refused),
        CASE(a_crash_loses_a_buffer_only_once),
        CASE(a_later_commit_does_not_overtake),
        CASE(the_writes_of_two_processes_are_joined),
        CASE(a_commit_outlives_its_descriptor),
        CASE(a_reader_keeps_its_version_until_it_locks),
        CASE(a_child_sees_its_rewrite_through_an_inherited_descriptor),
        CASE(attributes_do_not_follow_lost_writes),
        CASE(a_new_worker_reports_what_the_last_one_had_buffered_or_lost),
        CASE(a_queued_append_moves_with_its_descriptor),
        CASE(a_reader_stays_behind_a_version_that_moves_away_and_back),
        CASE(a_file_is_freed_before_its_commit_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
