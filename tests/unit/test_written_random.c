/* Gives the state machine of open files random inputs, which must keep its invariants. A reload between two inputs must
 * change nothing. No kill may drop a write. */
#include <stdlib.h>
#include <string.h>

#include "fs/mount/buffer/pending.h"
#include "tests/support/seed.h"
#include "tests/support/written_reload.h"
#include "tests/support/written_world.h"

static uint64_t pick(uint64_t below)
{
    world.random = world.random * 6364136223846793005u + 1442695040888963407u;
    return (world.random >> 33) % below;
}

static struct actor any_actor(void)
{
    struct actor actor = world_actor_of((int32_t)pick(PROCESSES));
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
    return any_file()->written;
}

static bool is_deleting(const struct file *file)
{
    return file->written && file->written->committed.state == FILE_DELETING;
}

/* --- invariants 14 and 15 of machine.h --- */

enum { INPUTS = 400 };

static struct {
    bool has_written[FDS];     /* The descriptor has changed a buffer since its open, and under this worker. */
    const struct fd *released; /* Other inputs also free descriptors without a RELEASE, as the end of a worker does. */
    uint64_t drops, commits, shared_pages; /* These count over all runs. */
} kills;

static bool *has_written(const struct fd *fd)
{
    return &kills.has_written[fd - world.fds];
}

static void judge_loss(void *, const struct written_loss *loss)
{
    if (loss->cause != LOSS_BY_KILL || !kills.released)
        return;
    const struct file *file = loss->file;
    kills.drops++;
    assert_false(*has_written(kills.released));
    assert_int_equal(pending_buffer(file->written)->written_ms, 0);
}

static struct call *release(struct descriptor *descriptor)
{
    kills.released = descriptor->owner;
    struct call *call = world_release(descriptor);
    kills.released = NULL;
    return call;
}

static void store_any(struct descriptor *descriptor)
{
    const struct written_file *file = descriptor->file;
    world_store(descriptor, pick(12), "page");
    for (const struct descriptor *any = file->descriptors; any; any = any->next)
        assert_true(!any->reads || !any->writes || any->unconfirmed || any->bookmark->dirty);
    kills.shared_pages += file->writers > 1;
}

/* The close itself commits, because a lock may end with it. */
static void close_by_kill(struct descriptor *descriptor)
{
    const struct pending_version *buffer = pending_of(descriptor);
    const bool must_commit =
        buffer && buffer->written_ms && !pending_is_incomplete(buffer) && *has_written(descriptor->owner);
    const struct call *call = world_close_by(descriptor, descriptor->opener, true);
    if (must_commit && descriptor->writes)
        assert_true(call->waits && !pending_of(descriptor));
    kills.commits += must_commit;
}

/* The kernel closes all descriptors of a killed process, and then releases them. */
static void kill_process(int32_t pid)
{
    const size_t first = pick(FDS);
    for (size_t i = 0; i < (size_t)2 * FDS && world_new_call(true); i++) {
        struct descriptor *descriptor = world.fds[(first + i) % FDS].descriptor;
        if (!descriptor || descriptor->opener != pid)
            continue;
        if (i < FDS)
            close_by_kill(descriptor);
        else
            release(descriptor);
    }
}

static void replace_worker(void)
{
    world_replace_worker();
    memset(kills.has_written, 0, sizeof kills.has_written);
}

/* --- inputs --- */

static void open_any(struct fd *fd)
{
    struct file *file = any_file();
    unsigned flags = (unsigned)(1 + pick(3));
    if (is_deleting(file))
        flags = READ;
    else if (file->tree.state == FILE_UNBORN && (!file->written || pick(2)))
        flags |= CREATE;
    else if (flags & WRITE && file->tree.state == FILE_NAMED && pick(2))
        flags |= UNCONFIRMED;
    world_open_at(fd, file, (int32_t)pick(PROCESSES), flags);
    *has_written(fd) = false;
    if (!pick(3))
        written_locks(machine, fd->descriptor);
}

static void write_any(struct descriptor *descriptor, const struct actor *actor)
{
    const uint64_t kind = pick(20);
    struct call *call = world_new_call(false);
    (void)written_size(descriptor);
    *has_written(descriptor->owner) |= (kind >= 1 && kind < 10) || (kind >= 12 && kind < 15);
    if (kind < 1) {
        assert_int_equal(written_grow(machine, descriptor, actor, pick(20)), ERR_OK);
    } else if (kind < 3) {
        store_any(descriptor);
    } else if (kind < 10) {
        world_put(descriptor, actor->family.pids[0], pick(12), "abc");
    } else if (kind < 12) {
        written_empty(machine, descriptor, actor, family_process(&actor->family));
    } else if (kind < 15) {
        assert_int_equal(written_resize(machine, descriptor, actor, pick(2) * pick(12)), ERR_OK);
    } else if (kind < 18 && call) {
        world_append(descriptor, actor->family.pids[0], "+");
    } else if (kind < 19) {
        written_interrupted(descriptor, ERR_INTERRUPTED);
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
    struct visit visit = {.may_wait = pick(2), .family = *family};
    if (!pick(8))
        written_path_shown(descriptor->file, family);
    if (kind < 6) {
        visit.names_offset = pick(2);
        (void)written_read(machine, descriptor, &visit, pick(2) ? descriptor->bookmark->read_to : pick(12), 1 + pick(8),
                           &data);
    } else if (kind < 7) {
        (void)written_fill(machine, descriptor, family, pick(2), pick(2), &data);
    } else if (kind < 8) {
        (void)written_end(machine, descriptor, family);
    } else {
        visit.has_position = pick(4);
        (void)written_stat(descriptor->file, &stat);
        if (written_has_keeper(machine, descriptor->file))
            (void)written_fstat(machine, descriptor, &visit, pick(12), &stat);
    }
    data_unref(data);
}

static void sync_any(struct descriptor *descriptor, const struct family *family)
{
    struct call *call = world_new_call(pick(4));
    struct waiter *waiter = call ? &call->waiter : NULL;
    if (call)
        call->waiter.closes = call->waiter.final && pick(2);
    if (pick(5))
        written_sync(machine, descriptor, pick(2) ? family : NULL, waiter);
    else
        written_confirm(machine, descriptor, waiter);
    if (call)
        world_await(call);
}

static void check_any_path(struct descriptor *descriptor)
{
    struct file *to = any_file();
    if (pick(2)) {
        written_confirmed(machine, descriptor);
    } else if (descriptor->unconfirmed && to->written != descriptor->file && world_is_in_tree(to) && !is_deleting(to)) {
        written_move(machine, descriptor, world_open_file(to));
    }
}

static void flush_any(struct descriptor *descriptor, const struct family *family)
{
    struct call *call = world_new_call(true);
    struct flush flush = {.family = *family, .unlocks = !pick(4), .is_locked = !pick(4)};
    enum pages_fate pages;
    if (!call)
        return;
    world.is_child_reaped = pick(2);
    for (enum question asked; (asked = written_flush(machine, descriptor, &flush, &call->waiter));)
        flush.answers[asked] = pick(8) ? answer_if(pick(2)) : ANSWER_UNKNOWN;
    world_await(call);
    (void)written_flushed(machine, descriptor, &pages);
    if (pick(2) && world_new_call(true))
        release(descriptor);
}

static void end_any(struct descriptor *descriptor, const struct actor *actor)
{
    const uint64_t kind = pick(10);
    if (kind < 3)
        flush_any(descriptor, &actor->family);
    else if (kind < 4)
        written_locks(machine, descriptor);
    else if (kind < 5)
        (void)written_report(machine, descriptor);
    else if (kind < 6)
        written_recovered(machine, descriptor);
    else if (!written_released(machine, descriptor, actor->author) || pick(2))
        world_close_fd(descriptor);
}

static void use_any_fd(void)
{
    struct fd *fd = &world.fds[pick(FDS)];
    struct descriptor *descriptor = fd->descriptor;
    const struct actor actor = descriptor && pick(4) ? world_actor_of(descriptor->opener) : any_actor();
    const uint64_t kind = pick(20);
    if (!descriptor)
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
    const struct visit visit = {
        .kind = (enum visit_kind)pick(VISIT_EMPTIES + 1), .may_wait = true, .family = actor.family};
    const uint64_t kind = pick(8);
    if (kind < 2)
        (void)written_set_attr(file, &actor, &set, pick(2));
    else if (kind < 3)
        written_attr_sent(file, &actor, &set);
    else if (kind < 4 && world_new_call(false))
        world_settle(file->owner, actor.family.pids[0]);
    else if (kind < 5)
        (void)written_must_wait(machine, file, &visit);
    else if (kind < 6)
        written_truncated(machine, file, &actor.family);
    else if (file->committed.state == FILE_REMOVED)
        assert_int_equal(written_resize_removed(machine, file, pick(3)), ERR_OK);
    else
        written_removal_ended(file);
    (void)written_kernel_size(file);
    (void)written_has_foreign(machine, pick(2) ? file : NULL, &actor.family);
}

static bool is_used(const struct file *file)
{
    for (size_t i = 0; i < world.flight_count; i++)
        if (world.flights[i].version->file == file->written)
            return true;
    return file->written && file->written->descriptors;
}

/* A file that nobody uses gives way to another one. */
static void change_any_file(struct file *file)
{
    static const enum file_state states[] = {FILE_NAMED, FILE_NAMED, FILE_UNBORN, FILE_UNBORN, FILE_REMOVED, FILE_TEXT};
    const uint64_t kind = pick(10);
    if (!is_used(file)) {
        world_free_file(file);
        world_make_unborn(file);
        file->tree.state = states[pick(sizeof states / sizeof states[0])];
        file->tree.counted = pick(4);
    } else if (world_is_in_tree(file) && kind < 5) {
        world_replace_remotely(file, "remote");
    } else if (world_is_in_tree(file) && kind < 9) {
        world_edit_tree(file, &(struct edit){kind < 7 ? EDIT_APPEND : EDIT_PUT, 0, bytes_of_text("r")}, 1);
    } else if (world_is_in_tree(file)) {
        file->tree.state = file->tree.state == FILE_UNBORN && pick(2) ? FILE_LOST : FILE_REMOVED;
        world_tell_tree(file);
    }
}

static void answer_any(void)
{
    static const int codes[] = {ERR_NO_QUORUM,       ERR_TOO_MANY, ERR_OUTCOME_UNKNOWN, ERR_NO_NODE,
                                ERR_SESSION_EXPIRED, ERR_QUOTA,    ERR_INTERRUPTED,     ERR_ACCESS};
    const size_t index = pick(4) ? 0 : pick(world.flight_count);
    world_answer_flight(index, pick(3) ? ERR_OK : codes[pick(sizeof codes / sizeof codes[0])]);
}

static void announce_any(void)
{
    const struct announcement announcement = {.named = {any_open_file(), pick(4) ? NULL : any_open_file()},
                                              .doomed = pick(2) ? NULL : any_open_file(),
                                              .releases = pick(2),
                                              .unheard = !pick(4)};
    const struct actor actor = any_actor();
    if (world_new_call(false))
        world_announce(actor.family.pids[0], pick(2) ? announcement : (struct announcement){.releases = pick(2)});
    written_locked(machine, &actor.family, pick(2));
}

static void give_any_input(void)
{
    const uint64_t kind = pick(200);
    struct written_file *file = any_open_file();
    if (kind < 4)
        kill_process((int32_t)(1 + pick(PROCESSES - 1)));
    else if (kind < 120)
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
        world_pass(pick(INTERVAL_MS), pick(4));
    else if (kind < 199)
        world_set_session(machine->session && pick(2) ? 0 : ++world.sessions);
    else
        replace_worker();
    world_take_outputs();
    for (const struct call *call = world.calls; call < world.calls + CALLS; call++)
        assert_true(!call->waits || world.flight_count || written_due_ms(machine) <= machine->now_ms + REWRITE_WAIT_MS);
}

/* Once all is well, the timers alone commit everything that is written and complete. */
static void drain(void)
{
    world_set_session(machine->session ? machine->session : ++world.sessions);
    for (struct fd *fd = world.fds; fd < world.fds + FDS; fd++)
        if (fd->descriptor)
            written_confirmed(machine, fd->descriptor);
    for (unsigned round = 0; round < FDS; round++) {
        world_pass(INTERVAL_MS, true);
        while (world.flight_count)
            world_answer(ERR_OK);
    }
    for (const struct pending_version *version = machine->versions; version; version = version->all_next)
        assert_true(version->state == PENDING_EMPTY || version->file->committed.state == FILE_TEXT ||
                    pending_is_incomplete(version));
    for (const struct call *call = world.calls; call < world.calls + CALLS; call++)
        assert_false(call->waits);
}

/* SEED=N begins with the seed of an earlier run. */
static void random_inputs_keep_the_invariants(void **unused)
{
    enum { INPUTS_PER_RELOAD = 8 };
    uint64_t reloads = 0;
    const char *given = getenv("SEED");
    const uint64_t first = given ? strtoull(given, NULL, 10) : first_seed();
    const uint64_t runs = getenv("PACT_SOAK") ? 200000 : 2000;
    print_message("seeds from %llu\n", (unsigned long long)first);
    for (uint64_t seed = first; seed < first + runs; seed++) {
        world_begin(unused);
        machine->hooks.lost = judge_loss;
        world.random = seed * 0x9e3779b97f4a7c15u;
        for (unsigned i = 0; i < INPUTS; i++) {
            give_any_input();
            if (!pick(INPUTS_PER_RELOAD))
                reloads += world_reload(pick(INTERVAL_MS));
        }
        drain();
        world_end(unused);
    }
    print_message("%llu reloads\n", (unsigned long long)reloads);
    print_message("%llu truncations dropped by kills, %llu buffers committed by kills, %llu shared pages\n",
                  (unsigned long long)kills.drops, (unsigned long long)kills.commits,
                  (unsigned long long)kills.shared_pages);
    assert_true(reloads > runs && kills.drops && kills.commits && kills.shared_pages);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(random_inputs_keep_the_invariants)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
