/* Tests the state machine of open files alone: the transitions of its table, the order of its commits, and random
 * inputs. The test plays the tree and the replicas, and checks the invariants after each input. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
/* cmocka needs those above */
#include <cmocka.h>

#include "fs/mount/written/request.h"

enum { FILES = 3, FDS = 6, CALLS = 8, FLIGHTS = 64, INTERVAL_MS = 1000, TEXT_BYTES = 64 };
enum { READ = 1, WRITE = 2, CREATE = 4, UNCONFIRMED = 8 };
/* CHILD is a child of PARENT. The mount cannot see the process UNSEEN. */
enum { UNSEEN, PARENT, CHILD, STRANGER, PROCESSES };

struct file {
    struct written_file written; /* Its generation is 0 while the file is not open. */
    struct committed tree;
};

struct fd {
    struct descriptor descriptor; /* Its file is NULL while it is closed. */
    struct bookmark bookmark;
};

struct call {
    struct waiter waiter;
    bool waits;
};

static struct world {
    struct written written;
    struct file files[FILES];
    struct fd fds[FDS];
    struct call calls[CALLS];
    struct written_commit flights[FLIGHTS]; /* The commits without an answer, the oldest first. */
    size_t flight_count;
    uint64_t now_ms, sessions, random;
} world;

static struct written *const machine = &world.written;

/* --- the caller of the machine --- */

static struct actor actor_of(int32_t pid)
{
    const struct family family = {pid == CHILD ? 2 : pid != UNSEEN, {pid, PARENT}};
    world.now_ms++;
    return (struct actor){.family = family, .now_ms = world.now_ms, .wall_ns = (int64_t)world.now_ms};
}

static void take_outputs(void)
{
    written_check(machine);
    while (written_next_commit(machine, &world.flights[world.flight_count]))
        assert_true(++world.flight_count < FLIGHTS);
    for (struct call *call; (call = (struct call *)written_next_answer(machine)); call->waits = false)
        assert_true(call->waits);
    written_check(machine);
}

/* Returns NULL if all calls wait. */
static struct call *new_call(bool final)
{
    for (struct call *call = world.calls; call < world.calls + CALLS; call++)
        if (!call->waits) {
            *call = (struct call){.waiter.final = final};
            return call;
        }
    return NULL;
}

static struct call *await(struct call *call)
{
    call->waits = written_wait(&call->waiter);
    take_outputs();
    return call;
}

static void tell_tree(struct file *file)
{
    if (file->written.generation)
        written_changed(machine, &file->written, file->tree);
}

static void edit_tree(struct file *file, const struct edit *edits, size_t count)
{
    struct data *data;
    for (size_t i = 0; i < count; i++)
        file->tree.rewrites += edits[i].kind == EDIT_TRUNCATE && !edits[i].offset && file->tree.data && !i;
    assert_int_equal(data_edit(file->tree.data, edits, count, &data), ERR_OK);
    data_unref(file->tree.data);
    file->tree.data = data;
    file->tree.state = file->tree.state == FILE_UNBORN ? FILE_NAMED : file->tree.state;
    tell_tree(file);
}

static void replace_remotely(struct file *file, const char *text)
{
    edit_tree(file, (struct edit[]){{.kind = EDIT_TRUNCATE}, {EDIT_PUT, 0, bytes_of_text(text)}}, 2);
}

static bool is_in_tree(const struct file *file)
{
    return file->tree.state == FILE_NAMED || file->tree.state == FILE_UNBORN;
}

static void apply_commit(const struct written_commit *commit)
{
    struct commit_ops ops;
    commit_ops_build(&ops, commit, 2, 0644, STATE_VERSION);
    edit_tree((struct file *)commit->version->file, ops.write.write.edits, ops.write.write.count);
    commit_ops_free(&ops);
}

static void answer_flight(size_t index, int code)
{
    struct written_commit commit = world.flights[index];
    const struct file *file = (const struct file *)commit.version->file;
    memmove(&world.flights[index], &world.flights[index + 1], (--world.flight_count - index) * sizeof commit);
    if (code == ERR_OK && is_in_tree(file))
        apply_commit(&commit);
    else if (code == ERR_OK && file->tree.state != FILE_TEXT)
        code = ERR_NO_NODE;
    written_answered(machine, commit.version, code, world.now_ms);
    stage_clear(&commit.stage);
    take_outputs();
}

static void answer(int code)
{
    assert_true(world.flight_count > 0);
    answer_flight(0, code);
}

static struct descriptor *open_at(struct fd *fd, struct file *file, int32_t pid, unsigned flags)
{
    const struct actor actor = actor_of(pid);
    *fd = (struct fd){.descriptor = {.opener = pid,
                                     .reads = flags & READ,
                                     .writes = flags & WRITE,
                                     .unconfirmed = flags & UNCONFIRMED,
                                     .bookmark = &fd->bookmark}};
    written_changed(machine, &file->written, file->tree);
    written_open(machine, &file->written, &fd->descriptor, &actor, flags & CREATE);
    take_outputs();
    return &fd->descriptor;
}

static void close_fd(struct descriptor *descriptor)
{
    written_close(machine, descriptor);
    descriptor->file = NULL;
    take_outputs();
}

static void put(struct descriptor *descriptor, int32_t pid, uint64_t offset, const char *text)
{
    const struct actor actor = actor_of(pid);
    assert_int_equal(written_write(machine, descriptor, &actor, offset, bytes_of_text(text)), ERR_OK);
    take_outputs();
}

static void empty(struct descriptor *descriptor, int32_t pid)
{
    const struct actor actor = actor_of(pid);
    written_empty(machine, descriptor, &actor);
    take_outputs();
}

static struct call *append(struct descriptor *descriptor, int32_t pid, const char *text)
{
    const struct actor actor = actor_of(pid);
    struct call *call = new_call(false);
    call->waiter.append = bytes_of_text(text);
    written_append(machine, descriptor, &actor, &call->waiter);
    return await(call);
}

static struct call *flush(struct descriptor *descriptor)
{
    struct call *call = new_call(true);
    written_sync(machine, descriptor, NULL, &call->waiter);
    return await(call);
}

static struct call *announce(int32_t pid, struct announcement announcement)
{
    const struct actor actor = actor_of(pid);
    struct call *call = new_call(false);
    written_announce(machine, &announcement, &actor, &call->waiter);
    return await(call);
}

static struct call *settle(struct file *file, int32_t pid)
{
    const struct actor actor = actor_of(pid);
    struct call *call = new_call(false);
    written_settle(machine, &file->written, &actor, &call->waiter);
    return await(call);
}

static void pass(uint64_t ms, bool reachable)
{
    written_tick(machine, world.now_ms += ms, reachable);
    take_outputs();
}

static void set_session(uint64_t session)
{
    written_session(machine, session);
    take_outputs();
}

static void free_file(struct file *file)
{
    written_free_file(machine, &file->written);
    file->written = (struct written_file){0};
}

/* Closes all descriptors as a killed worker does: the bookmarks stay as they are. */
static void drop_machine(void)
{
    for (struct fd *fd = world.fds; fd < world.fds + FDS; fd++) {
        const struct bookmark left = fd->bookmark;
        if (fd->descriptor.file)
            written_close(machine, &fd->descriptor);
        fd->bookmark = left;
    }
    while (world.flight_count)
        stage_clear(&world.flights[--world.flight_count].stage);
    for (struct file *file = world.files; file < world.files + FILES; file++)
        free_file(file);
    take_outputs();
    for (const struct call *call = world.calls; call < world.calls + CALLS; call++)
        assert_false(call->waits);
    assert_true(!machine->versions && !machine->timers && !machine->behind && !machine->unreported);
}

static void replace_worker(void)
{
    drop_machine();
    for (struct fd *fd = world.fds; fd < world.fds + FDS; fd++) {
        struct file *file = (struct file *)fd->descriptor.file;
        const struct descriptor old = fd->descriptor;
        const struct actor actor = actor_of(UNSEEN);
        if (!file)
            continue;
        fd->descriptor = (struct descriptor){
            .opener = old.opener, .reads = old.reads, .writes = old.writes, .bookmark = &fd->bookmark};
        written_changed(machine, &file->written, file->tree);
        written_restore(machine, &file->written, &fd->descriptor, &actor);
        take_outputs();
    }
}

static int begin(void **unused)
{
    (void)unused;
    world = (struct world){.written = {.interval_ms = INTERVAL_MS, .session = 1}, .now_ms = 1, .sessions = 1};
    for (struct file *file = world.files; file < world.files + FILES; file++)
        file->tree = (struct committed){.data = data_new("........", 8), .counted = true};
    return 0;
}

static int end(void **unused)
{
    (void)unused;
    drop_machine();
    for (struct file *file = world.files; file < world.files + FILES; file++)
        data_unref(file->tree.data);
    return 0;
}

/* --- directed cases --- */

static struct file *const the_file = &world.files[0];

static struct descriptor *open_fd(int32_t pid, unsigned flags)
{
    struct fd *fd = world.fds;
    while (fd->descriptor.file)
        fd++;
    return open_at(fd, the_file, pid, flags);
}

static struct descriptor *open_emptied(int32_t pid)
{
    struct descriptor *descriptor = open_fd(pid, WRITE);
    empty(descriptor, pid);
    return descriptor;
}

static void make_unborn(struct file *file)
{
    data_unref(file->tree.data);
    file->tree = (struct committed){.state = FILE_UNBORN, .counted = true};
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
    const struct actor actor = actor_of(pid);
    struct data *data;
    assert_int_equal(written_read(machine, descriptor, &actor.family, 1, 1, &data), ERR_OK);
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
    pass(5 * INTERVAL_MS, true);
    assert_int_equal(written_state(fd), PENDING_EMPTY);
    put(fd, PARENT, 0, "ne");
    put(fd, PARENT, 2, "w");
    assert_int_equal(written_state(fd), PENDING_WRITTEN);
    const struct call *call = flush(fd);
    assert_true(call->waits && world.flight_count == 1);
    answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed("new");
    assert_null(machine->versions);
}

static void a_truncation_is_committed_by_a_close_or_an_append(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_emptied(PARENT);
    assert_ended(announce(PARENT, (struct announcement){.releases = true}), ERR_OK);
    append(fd, PARENT, "tail");
    answer(ERR_OK);
    assert_committed("tail");
    empty(fd, PARENT);
    flush(fd);
    answer(ERR_OK);
    assert_committed("");
}

static void the_timer_commits_writes_and_new_files(void **unused)
{
    (void)unused;
    make_unborn(the_file);
    struct descriptor *fd = open_fd(PARENT, WRITE | CREATE);
    pass(INTERVAL_MS, true);
    answer(ERR_OK);
    assert_int_equal(the_file->tree.state, FILE_NAMED);
    put(fd, PARENT, 0, "data");
    pass(INTERVAL_MS - 1, true);
    pass(1, false);
    assert_int_equal(world.flight_count, 0);
    pass(INTERVAL_MS, true);
    answer(ERR_OK);
    assert_committed("data");
}

static void an_announcement_waits_for_the_writes_of_its_family(void **unused)
{
    (void)unused;
    put(open_emptied(PARENT), PARENT, 0, "new");
    assert_ended(announce(STRANGER, (struct announcement){0}), ERR_OK);
    const struct call *call = announce(CHILD, (struct announcement){0});
    assert_true(call->waits);
    answer(ERR_QUOTA);
    assert_ended(call, ERR_QUOTA);
    assert_ended(announce(PARENT, (struct announcement){.named = {&the_file->written}}), ERR_QUOTA);
}

static void a_killed_writer_leaves_the_old_version(void **unused)
{
    (void)unused;
    struct descriptor *truncated = open_emptied(STRANGER), *fd = open_emptied(PARENT);
    put(fd, PARENT, 0, "half");
    assert_true(written_killed(machine, truncated) && written_killed(machine, fd));
    assert_true(written_state(truncated) == PENDING_DORMANT && written_state(fd) == PENDING_DORMANT);
    assert_seen(open_fd(CHILD, READ), CHILD, "........");
    pass(INTERVAL_MS, true);
    assert_ended(flush(fd), ERR_OK);
    close_fd(truncated);
    close_fd(fd);
    assert_true(!machine->versions && !world.flight_count);
}

static void an_heir_continues_the_version_of_a_killed_writer(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_emptied(PARENT);
    put(fd, PARENT, 0, "half");
    assert_true(written_killed(machine, fd));
    put(fd, CHILD, 4, "+half");
    flush(fd);
    answer(ERR_OK);
    assert_committed("half+half");
}

static void an_overtaken_truncation_waits_for_a_write(void **unused)
{
    (void)unused;
    struct descriptor *slow = open_emptied(PARENT), *quick = open_emptied(STRANGER);
    put(quick, STRANGER, 0, "quick");
    flush(quick);
    answer(ERR_OK);
    assert_int_equal(written_state(slow), PENDING_DORMANT);
    put(slow, PARENT, 0, "s");
    flush(slow);
    answer(ERR_OK);
    assert_committed("s");
}

static void a_write_through_another_descriptor_ends_an_overtaken_truncation(void **unused)
{
    (void)unused;
    struct descriptor *slow = open_emptied(PARENT), *quick = open_emptied(STRANGER);
    put(quick, STRANGER, 0, "quick");
    flush(quick);
    answer(ERR_OK);
    put(open_fd(PARENT, WRITE), PARENT, 1, "U");
    put(slow, PARENT, 0, "Q");
    flush(slow);
    answer(ERR_OK);
    assert_committed("QUick");
}

static void a_second_descriptor_of_a_killed_creator_publishes_nothing(void **unused)
{
    (void)unused;
    make_unborn(the_file);
    struct descriptor *creator = open_fd(PARENT, WRITE | CREATE), *second = open_fd(PARENT, WRITE);
    const struct actor actor = actor_of(PARENT);
    assert_true(written_killed(machine, creator) && written_killed(machine, second));
    assert_false(written_release(machine, creator, &actor));
    assert_ended(flush(second), ERR_OK);
    assert_true(written_release(machine, second, &actor));
    assert_int_equal(world.flight_count, 0);
}

static void a_commit_does_not_repeat_a_mode_that_was_sent_ahead(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, WRITE);
    const struct actor actor = actor_of(PARENT);
    put(fd, PARENT, 0, "text");
    written_set_attr(the_file->written.versions, &actor, &(struct op_set_attr){.mask = ATTR_MODE, .mode = 0666});
    written_attr_sent(&the_file->written, &actor, &(struct op_set_attr){.mask = ATTR_MODE, .mode = 0640});
    flush(fd);
    assert_int_equal(world.flights[0].attr.mask, 0);
    answer(ERR_OK);
}

static void an_outage_puts_a_commit_off_unless_a_close_waits(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, WRITE);
    put(fd, PARENT, 0, "1");
    pass(INTERVAL_MS, true);
    answer(ERR_NO_QUORUM);
    assert_int_equal(machine->versions->state, PENDING_QUEUED);
    pass(INTERVAL_MS, true);
    answer(ERR_OK);
    assert_committed("1.......");
    put(fd, PARENT, 1, "2");
    const struct call *call = flush(fd);
    answer(ERR_NO_QUORUM);
    assert_ended(call, ERR_NO_QUORUM);
    assert_true(written_report(machine, fd) == ERR_NO_QUORUM && !machine->versions);
}

static void a_loss_reaches_each_writer_and_drops_later_writes(void **unused)
{
    (void)unused;
    struct descriptor *one = open_fd(PARENT, WRITE), *two = open_fd(STRANGER, WRITE), *idle = open_fd(PARENT, WRITE);
    put(one, PARENT, 0, "1");
    put(two, STRANGER, 1, "2");
    pass(INTERVAL_MS, true);
    put(one, PARENT, 2, "3");
    answer(ERR_QUOTA);
    assert_true(one->error == ERR_QUOTA && two->error == ERR_QUOTA && !idle->error && !machine->versions);
}

static void a_later_commit_does_not_overtake(void **unused)
{
    (void)unused;
    struct descriptor *fd = open_fd(PARENT, READ | WRITE);
    put(fd, PARENT, 0, "older");
    flush(fd);
    put(fd, PARENT, 0, "new");
    assert_seen(fd, PARENT, "newer...");
    flush(fd);
    assert_true(world.flight_count == 1 && machine->versions->all_next->state == PENDING_QUEUED);
    assert_seen(fd, PARENT, "newer...");
    answer(ERR_OK);
    assert_seen(fd, PARENT, "newer...");
    answer(ERR_OK);
    assert_committed("newer...");
}

static void the_writes_of_two_processes_are_joined(void **unused)
{
    (void)unused;
    struct descriptor *one = open_fd(PARENT, READ | WRITE), *two = open_fd(STRANGER, READ | WRITE);
    put(one, PARENT, 0, "11");
    put(two, STRANGER, 1, "22");
    assert_seen(one, PARENT, "122.....");
    flush(one);
    put(one, PARENT, 2, "3");
    assert_seen(two, STRANGER, "123.....");
    answer(ERR_OK);
    assert_committed("122.....");
    assert_seen(one, PARENT, "123.....");
    flush(one);
    answer(ERR_OK);
    assert_committed("123.....");
}

static void a_commit_outlives_its_descriptor(void **unused)
{
    (void)unused;
    struct descriptor *one = open_fd(PARENT, WRITE), *two = open_fd(STRANGER, READ | WRITE);
    put(one, PARENT, 0, "11");
    flush(one);
    close_fd(one);
    put(two, STRANGER, 0, "2");
    assert_seen(two, STRANGER, "21......");
    answer(ERR_OK);
    assert_seen(two, STRANGER, "21......");
    flush(two);
    answer(ERR_OK);
    assert_committed("21......");
}

static void a_reader_keeps_its_version_until_it_locks(void **unused)
{
    (void)unused;
    const struct actor actor = actor_of(PARENT);
    struct descriptor *fd = open_fd(PARENT, READ);
    replace_remotely(the_file, "remote");
    assert_seen(fd, PARENT, "........");
    written_locked(machine, &actor.family, true);
    assert_seen(fd, PARENT, "remote");
}

static void a_child_sees_its_rewrite_through_an_inherited_descriptor(void **unused)
{
    (void)unused;
    struct descriptor *early = open_fd(PARENT, READ), *late = open_fd(PARENT, READ), *restored = open_fd(PARENT, READ);
    struct descriptor *fd = open_emptied(CHILD);
    put(fd, CHILD, 0, "child");
    assert_seen(early, CHILD, "child");
    flush(fd);
    answer(ERR_OK);
    assert_seen(late, CHILD, "child");
    replace_worker();
    assert_seen(restored, CHILD, "child");
}

static void attributes_do_not_follow_lost_writes(void **unused)
{
    (void)unused;
    put(open_fd(PARENT, WRITE), PARENT, 0, "harmless");
    set_session(++world.sessions);
    assert_ended(settle(the_file, CHILD), ERR_SESSION_EXPIRED);
    assert_ended(settle(the_file, STRANGER), ERR_OK);
}

static void a_new_worker_reports_what_the_last_one_had_buffered_or_lost(void **unused)
{
    (void)unused;
    struct descriptor *overtaken = open_emptied(PARENT), *clean = open_emptied(STRANGER);
    put(clean, STRANGER, 0, "clean");
    flush(clean);
    answer(ERR_OK);
    struct descriptor *refused = open_fd(STRANGER, WRITE), *dirty = open_fd(STRANGER, WRITE);
    put(refused, STRANGER, 0, "r");
    pass(INTERVAL_MS, true);
    answer(ERR_QUOTA);
    put(dirty, STRANGER, 0, "d");
    replace_worker();
    assert_true(overtaken->error == ERR_SESSION_EXPIRED && dirty->error == ERR_SESSION_EXPIRED);
    assert_true(refused->error == ERR_SESSION_EXPIRED && !clean->error);
}

static void a_queued_append_moves_with_its_descriptor(void **unused)
{
    (void)unused;
    struct file *other = &world.files[1];
    struct descriptor *fd = open_fd(PARENT, WRITE | UNCONFIRMED);
    append(open_fd(STRANGER, WRITE), STRANGER, "1");
    const struct call *call = append(fd, PARENT, "2");
    written_changed(machine, &other->written, other->tree);
    written_move(machine, fd, &other->written);
    take_outputs();
    answer(ERR_OK);
    answer(ERR_OK);
    assert_ended(call, ERR_OK);
    assert_committed("........1");
    assert_text(other->tree.data, "........2");
}

static void a_file_is_freed_before_its_commit_is_taken(void **unused)
{
    (void)unused;
    const struct actor actor = actor_of(PARENT);
    make_unborn(the_file);
    struct descriptor *fd = open_fd(PARENT, READ);
    written_settle(machine, &the_file->written, &actor, NULL);
    written_close(machine, fd);
    fd->file = NULL;
    free_file(the_file);
    take_outputs();
    assert_int_equal(world.flight_count, 0);
}

/* --- random inputs --- */

static uint64_t pick(uint64_t below)
{
    world.random = world.random * 6364136223846793005u + 1442695040888963407u;
    return (world.random >> 33) % below;
}

static struct actor any_actor(void)
{
    struct actor actor = actor_of((int32_t)pick(PROCESSES));
    actor.is_user = pick(2);
    return actor;
}

static struct file *any_file(void)
{
    return &world.files[pick(2) ? 0 : pick(FILES)];
}

/* Returns NULL if the chosen file is not open. */
static struct written_file *any_open_file(void)
{
    struct written_file *file = &any_file()->written;
    return file->generation ? file : NULL;
}

static void open_any(struct fd *fd)
{
    struct file *file = any_file();
    unsigned flags = (unsigned)(1 + pick(3));
    if (file->written.committed.state == FILE_DELETING)
        flags = READ;
    else if (file->tree.state == FILE_UNBORN && (!file->written.generation || pick(2)))
        flags |= CREATE;
    else if (flags & WRITE && file->tree.state == FILE_NAMED && pick(2))
        flags |= UNCONFIRMED;
    open_at(fd, file, (int32_t)pick(PROCESSES), flags);
}

static void write_any(struct descriptor *descriptor, const struct actor *actor)
{
    const uint64_t kind = pick(20);
    struct call *call = new_call(false);
    (void)written_size(descriptor, &actor->family);
    if (kind < 8) {
        put(descriptor, actor->family.pids[0], pick(12), "abc");
    } else if (kind < 12) {
        written_empty(machine, descriptor, actor);
    } else if (kind < 15) {
        assert_int_equal(written_resize(machine, descriptor, actor, pick(2) * pick(12)), ERR_OK);
    } else if (kind < 19 && call) {
        append(descriptor, actor->family.pids[0], "+");
    } else {
        assert_int_equal(written_resize(machine, descriptor, actor, LIMIT_FILE_BYTES + 1), ERR_TOO_BIG);
        written_refused(machine, descriptor, ERR_TOO_BIG);
    }
}

static void read_any(struct descriptor *descriptor, const struct family *family)
{
    struct data *data = NULL;
    struct node_stat stat = {0};
    const uint64_t kind = pick(10);
    if (kind < 5) {
        (void)written_read(machine, descriptor, family, pick(12), 1 + pick(8), &data);
    } else if (kind < 6) {
        (void)written_fill(machine, descriptor, family, &data);
    } else if (kind < 7) {
        written_move_on(machine, descriptor, family);
    } else if (kind < 8) {
        (void)written_end(descriptor, family);
    } else {
        (void)written_stat(descriptor->file, family, &stat);
        if (written_is_older(descriptor, family))
            written_fstat(descriptor, pick(12), &stat);
    }
    data_unref(data);
}

static void sync_any(struct descriptor *descriptor, const struct family *family)
{
    struct call *call = new_call(pick(4));
    struct waiter *waiter = call ? &call->waiter : NULL;
    if (call)
        call->waiter.closes = call->waiter.final && pick(2);
    if (pick(5))
        written_sync(machine, descriptor, pick(2) ? family : NULL, waiter);
    else
        written_confirm(machine, descriptor, waiter);
    if (call)
        await(call);
}

static void check_any_path(struct descriptor *descriptor)
{
    struct file *to = any_file();
    if (pick(2)) {
        written_confirmed(machine, descriptor);
    } else if (descriptor->unconfirmed && &to->written != descriptor->file && is_in_tree(to) &&
               to->written.committed.state != FILE_DELETING) {
        written_changed(machine, &to->written, to->tree);
        written_move(machine, descriptor, &to->written);
    }
}

static void end_any(struct descriptor *descriptor, const struct actor *actor)
{
    const uint64_t kind = pick(10);
    if (kind < 3)
        (void)written_killed(machine, descriptor);
    else if (kind < 4)
        written_is_log(machine, descriptor, actor->now_ms);
    else if (kind < 5)
        (void)written_report(machine, descriptor);
    else if (kind < 6)
        written_recovered(machine, descriptor);
    else if (!written_release(machine, descriptor, actor) || pick(2))
        close_fd(descriptor);
}

static void use_any_fd(void)
{
    struct fd *fd = &world.fds[pick(FDS)];
    struct descriptor *descriptor = &fd->descriptor;
    const struct actor actor = pick(4) ? actor_of(descriptor->opener) : any_actor();
    const uint64_t kind = pick(20);
    if (!descriptor->file)
        open_any(fd);
    else if (kind < 8 && descriptor->writes && !descriptor->error)
        write_any(descriptor, &actor);
    else if (kind < 12 && descriptor->reads)
        read_any(descriptor, &actor.family);
    else if (kind < 15)
        sync_any(descriptor, &actor.family);
    else if (kind < 16)
        check_any_path(descriptor);
    else
        end_any(descriptor, &actor);
}

static void use_any_file(struct written_file *file)
{
    const struct actor actor = any_actor();
    const struct op_set_attr set = {.mask = 1u << pick(7), .mode = 06755};
    struct pending_version *version = written_own_version(file, &actor.family);
    const uint64_t kind = pick(8);
    if (kind < 2 && version)
        written_set_attr(version, &actor, &set);
    else if (kind < 3)
        written_attr_sent(file, &actor, &set);
    else if (kind < 4 && new_call(false))
        settle((struct file *)file, actor.family.pids[0]);
    else if (kind < 5)
        (void)written_hurry(machine, file, &actor.family, actor.now_ms, actor.now_ms + pick(2) * INTERVAL_MS);
    else if (kind < 6)
        written_truncated(machine, file, &actor.family);
    else if (file->committed.state == FILE_REMOVED)
        assert_int_equal(written_resize_removed(machine, file, pick(3)), ERR_OK);
    else
        written_removal_ended(file);
    (void)written_kernel_size(file, pick(12));
    (void)written_has_foreign(machine, pick(2) ? file : NULL, &actor.family, pick(2));
}

static bool is_used(const struct file *file)
{
    for (size_t i = 0; i < world.flight_count; i++)
        if (world.flights[i].version->file == &file->written)
            return true;
    return file->written.descriptors;
}

/* A file that nobody uses gives way to another one. */
static void change_any_file(struct file *file)
{
    static const enum file_state states[] = {FILE_NAMED, FILE_NAMED, FILE_UNBORN, FILE_UNBORN, FILE_REMOVED, FILE_TEXT};
    const uint64_t kind = pick(10);
    if (!is_used(file)) {
        free_file(file);
        make_unborn(file);
        file->tree.state = states[pick(sizeof states / sizeof states[0])];
        file->tree.counted = pick(4);
    } else if (is_in_tree(file) && kind < 5) {
        replace_remotely(file, "remote");
    } else if (is_in_tree(file) && kind < 9) {
        edit_tree(file, &(struct edit){kind < 7 ? EDIT_APPEND : EDIT_PUT, 0, bytes_of_text("r")}, 1);
    } else if (is_in_tree(file)) {
        file->tree.state = file->tree.state == FILE_UNBORN && pick(2) ? FILE_LOST : FILE_REMOVED;
        tell_tree(file);
    }
}

static void answer_any(void)
{
    static const int codes[] = {ERR_NO_QUORUM,       ERR_TOO_MANY, ERR_OUTCOME_UNKNOWN, ERR_NO_NODE,
                                ERR_SESSION_EXPIRED, ERR_QUOTA,    ERR_INTERRUPTED,     ERR_ACCESS};
    const size_t index = pick(4) ? 0 : pick(world.flight_count);
    answer_flight(index, pick(3) ? ERR_OK : codes[pick(sizeof codes / sizeof codes[0])]);
}

static void announce_any(void)
{
    const struct announcement announcement = {.named = {any_open_file(), pick(4) ? NULL : any_open_file()},
                                              .doomed = pick(2) ? NULL : any_open_file(),
                                              .releases = pick(2),
                                              .unheard = !pick(4),
                                              .killed = !pick(4)};
    const struct actor actor = any_actor();
    if (new_call(false))
        announce(actor.family.pids[0], pick(2) ? announcement : (struct announcement){.releases = pick(2)});
    written_locked(machine, &actor.family, pick(2));
}

static void give_any_input(void)
{
    const uint64_t kind = pick(200);
    struct written_file *file = any_open_file();
    if (kind < 120)
        use_any_fd();
    else if (kind < 150 && world.flight_count)
        answer_any();
    else if (kind < 165 && file)
        use_any_file(file);
    else if (kind < 178)
        change_any_file(any_file());
    else if (kind < 188)
        announce_any();
    else if (kind < 197)
        pass(pick(INTERVAL_MS), pick(4));
    else if (kind < 199)
        set_session(machine->session && pick(2) ? 0 : ++world.sessions);
    else
        replace_worker();
    take_outputs();
    for (const struct call *call = world.calls; call < world.calls + CALLS; call++)
        assert_true(!call->waits || world.flight_count); /* No call waits for a timer. */
}

/* Once all is well, the timers alone commit everything that is written. */
static void drain(void)
{
    set_session(machine->session ? machine->session : ++world.sessions);
    for (struct fd *fd = world.fds; fd < world.fds + FDS; fd++)
        if (fd->descriptor.file)
            written_confirmed(machine, &fd->descriptor);
    for (unsigned round = 0; round < FDS; round++) {
        pass(INTERVAL_MS, true);
        while (world.flight_count)
            answer(ERR_OK);
    }
    for (const struct pending_version *version = machine->versions; version; version = version->all_next)
        assert_true(version->state == PENDING_EMPTY || version->state == PENDING_DORMANT ||
                    version->file->committed.state == FILE_TEXT);
}

/* SEED=N begins with the seed of an earlier run. */
static void random_inputs_keep_the_invariants(void **unused)
{
    enum { INPUTS = 400 };
    const char *given = getenv("SEED");
    const uint64_t first = given ? strtoull(given, NULL, 10) : (uint64_t)time(NULL) * 1000;
    const uint64_t runs = getenv("PACT_SOAK") ? 200000 : 2000;
    print_message("seeds from %llu\n", (unsigned long long)first);
    for (uint64_t seed = first; seed < first + runs; seed++) {
        begin(unused);
        world.random = seed * 0x9e3779b97f4a7c15u;
        for (unsigned i = 0; i < INPUTS; i++)
            give_any_input();
        drain();
        end(unused);
    }
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(a_rewrite_is_one_commit_at_its_close),
        CASE(a_truncation_is_committed_by_a_close_or_an_append),
        CASE(the_timer_commits_writes_and_new_files),
        CASE(an_announcement_waits_for_the_writes_of_its_family),
        CASE(a_killed_writer_leaves_the_old_version),
        CASE(an_heir_continues_the_version_of_a_killed_writer),
        CASE(an_overtaken_truncation_waits_for_a_write),
        CASE(a_write_through_another_descriptor_ends_an_overtaken_truncation),
        CASE(a_second_descriptor_of_a_killed_creator_publishes_nothing),
        CASE(a_commit_does_not_repeat_a_mode_that_was_sent_ahead),
        CASE(an_outage_puts_a_commit_off_unless_a_close_waits),
        CASE(a_loss_reaches_each_writer_and_drops_later_writes),
        CASE(a_later_commit_does_not_overtake),
        CASE(the_writes_of_two_processes_are_joined),
        CASE(a_commit_outlives_its_descriptor),
        CASE(a_reader_keeps_its_version_until_it_locks),
        CASE(a_child_sees_its_rewrite_through_an_inherited_descriptor),
        CASE(attributes_do_not_follow_lost_writes),
        CASE(a_new_worker_reports_what_the_last_one_had_buffered_or_lost),
        CASE(a_queued_append_moves_with_its_descriptor),
        CASE(a_file_is_freed_before_its_commit_is_taken),
        cmocka_unit_test(random_inputs_keep_the_invariants),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
