#include "tests/support/written_world.h"

#include <string.h>

#include "fs/mount/buffer/request.h"

struct world world;
struct written *const machine = &world.written;

struct actor world_actor_of(int32_t pid)
{
    const struct family family = {.count = pid == CHILD ? 2 : pid != UNSEEN, .pids = {pid, PARENT}};
    machine->now_ms++;
    return (struct actor){.family = family, .wall_ns = (int64_t)machine->now_ms};
}

void world_take_outputs(void)
{
    written_check(machine);
    while (written_next_commit(machine, &world.flights[world.flight_count]))
        assert_true(++world.flight_count < FLIGHTS);
    for (struct call *call; (call = (struct call *)written_next_answer(machine)); call->waits = false)
        assert_true(call->waits);
    written_check(machine);
}

struct call *world_new_call(bool final)
{
    for (struct call *call = world.calls; call < world.calls + CALLS; call++)
        if (!call->waits) {
            *call = (struct call){.waiter.final = final};
            return call;
        }
    return NULL;
}

struct call *world_await(struct call *call)
{
    call->waits = written_wait(&call->waiter);
    world_take_outputs();
    return call;
}

struct written_file *world_open_file(struct file *file)
{
    if (!file->written)
        file->written = written_new_file(machine, file, file->tree);
    world_tell_tree(file);
    return file->written;
}

void world_tell_tree(struct file *file)
{
    if (file->written)
        written_changed(machine, file->written, file->tree);
}

void world_edit_tree(struct file *file, const struct edit *edits, size_t count)
{
    struct data *data;
    file->tree.rewrites +=
        count && (edits->kind == EDIT_REMOVE_HEAD || (edits->kind == EDIT_TRUNCATE && !edits->offset));
    file->tree.put = (struct byte_span){0};
    if (count == 1 && edits->kind == EDIT_PUT)
        file->tree.put = (struct byte_span){(uint32_t)edits->offset, (uint32_t)(edits->offset + edits->data.len)};
    file->tree.mzxid += count > 0;
    file->tree.wall_ns = (int64_t)++machine->now_ms;
    assert_int_equal(data_edit(file->tree.data, edits, count, &data), ERR_OK);
    data_unref(file->tree.data);
    file->tree.data = data;
    file->tree.state = file->tree.state == FILE_UNBORN ? FILE_NAMED : file->tree.state;
    world_tell_tree(file);
}

void world_replace_remotely(struct file *file, const char *text)
{
    world_edit_tree(file, (struct edit[]){{.kind = EDIT_TRUNCATE}, {EDIT_PUT, 0, bytes_of_text(text)}}, 2);
}

void world_make_unborn(struct file *file)
{
    data_unref(file->tree.data);
    file->tree = (struct committed){.state = FILE_UNBORN, .counted = true, .mzxid = 1};
}

bool world_is_in_tree(const struct file *file)
{
    return file->tree.state == FILE_NAMED || file->tree.state == FILE_UNBORN;
}

static int apply_commit(const struct written_commit *commit)
{
    struct commit_ops ops;
    commit_ops_build(&ops, commit, 2, 0644);
    struct file *file = commit->version->file->owner;
    const struct op_write *write = &ops.write.write;
    const bool misses = write->base.id && write->base.mzxid != file->tree.mzxid;
    if (!misses)
        world_edit_tree(file, write->edits, write->count);
    commit_ops_free(&ops);
    return misses ? ERR_BASE_CHANGED : ERR_OK;
}

void world_answer_flight(size_t index, int code)
{
    struct written_commit commit = world.flights[index];
    const struct file *file = commit.version->file->owner;
    memmove(&world.flights[index], &world.flights[index + 1], (--world.flight_count - index) * sizeof commit);
    if (code == ERR_OK && world_is_in_tree(file))
        code = apply_commit(&commit);
    else if (code == ERR_OK && file->tree.state != FILE_TEXT)
        code = ERR_NO_NODE;
    written_answered(machine, commit.version, code);
    stage_clear(&commit.stage);
    world_take_outputs();
}

void world_answer(int code)
{
    assert_true(world.flight_count > 0);
    world_answer_flight(0, code);
}

struct descriptor *world_open_at(struct fd *fd, struct file *file, int32_t pid, unsigned flags)
{
    const struct open_mode mode = {.opener = pid,
                                   .reads = flags & READ,
                                   .writes = flags & WRITE,
                                   .unconfirmed = flags & UNCONFIRMED,
                                   .creates = flags & CREATE};
    fd->descriptor = written_open(machine, world_open_file(file), fd, &fd->bookmark, &mode, (struct author){0});
    world_take_outputs();
    return fd->descriptor;
}

void world_close_fd(struct descriptor *descriptor)
{
    ((struct fd *)descriptor->owner)->descriptor = NULL;
    written_free_descriptor(machine, descriptor);
    world_take_outputs();
}

void world_put(struct descriptor *descriptor, int32_t pid, uint64_t offset, const char *text)
{
    const struct actor actor = world_actor_of(pid);
    assert_int_equal(written_write(machine, descriptor, &actor, offset, bytes_of_text(text)), ERR_OK);
    world_take_outputs();
}

void world_store(struct descriptor *descriptor, uint64_t offset, const char *text)
{
    struct actor actor = world_actor_of(UNSEEN);
    actor.is_page = true;
    assert_int_equal(written_write(machine, descriptor, &actor, offset, bytes_of_text(text)), ERR_OK);
    world_take_outputs();
}

void world_empty(struct descriptor *descriptor, int32_t pid)
{
    const struct actor actor = world_actor_of(pid);
    written_empty(machine, descriptor, &actor, pid);
    world_take_outputs();
}

struct call *world_append(struct descriptor *descriptor, int32_t pid, const char *text)
{
    const struct actor actor = world_actor_of(pid);
    struct call *call = world_new_call(false);
    call->waiter.append = bytes_of_text(text);
    written_append(machine, descriptor, &actor, &call->waiter);
    return world_await(call);
}

struct call *world_flush(struct descriptor *descriptor)
{
    struct call *call = world_new_call(true);
    written_sync(machine, descriptor, NULL, &call->waiter);
    return world_await(call);
}

struct call *world_close_by(struct descriptor *descriptor, int32_t pid, bool killed)
{
    struct call *call = world_new_call(true);
    struct flush flush = {.family = world_actor_of(pid).family};
    for (enum question asked; (asked = written_flush(machine, descriptor, &flush, &call->waiter));)
        flush.answers[asked] = answer_if(asked == ASK_KILLED && killed);
    return world_await(call);
}

struct call *world_release(struct descriptor *descriptor)
{
    struct call *call = world_new_call(true);
    (void)written_release(machine, descriptor, descriptor->locks, &call->waiter);
    return world_await(call);
}

struct call *world_announce(int32_t pid, struct announcement announcement)
{
    const struct actor actor = world_actor_of(pid);
    struct call *call = world_new_call(false);
    written_announce(machine, &announcement, &actor, &call->waiter);
    return world_await(call);
}

struct call *world_settle(struct file *file, int32_t pid)
{
    const struct actor actor = world_actor_of(pid);
    struct call *call = world_new_call(false);
    written_settle(machine, file->written, &actor, &call->waiter);
    return world_await(call);
}

void world_pass(uint64_t ms, bool reachable)
{
    written_set_time(machine, machine->now_ms + ms);
    written_tick(machine, reachable);
    world_take_outputs();
}

void world_set_session(uint64_t session)
{
    written_session(machine, session);
    world_take_outputs();
}

void world_free_file(struct file *file)
{
    if (file->written)
        written_free_file(machine, file->written);
    file->written = NULL;
}

void world_drop_machine(void)
{
    for (struct fd *fd = world.fds; fd < world.fds + FDS; fd++) {
        const struct bookmark left = fd->bookmark;
        if (fd->descriptor)
            written_free_descriptor(machine, fd->descriptor);
        fd->bookmark = left;
    }
    while (world.flight_count)
        stage_clear(&world.flights[--world.flight_count].stage);
    for (struct file *file = world.files; file < world.files + FILES; file++)
        world_free_file(file);
    world_take_outputs();
    for (const struct call *call = world.calls; call < world.calls + CALLS; call++)
        assert_false(call->waits);
    assert_true(!machine->versions && !machine->timers && !machine->behind && !machine->unreported);
    assert_true(!machine->olds && !machine->old_bytes && !machine->keepers);
}

void world_replace_worker(void)
{
    struct open_mode modes[FDS];
    struct file *files[FDS] = {0};
    for (size_t i = 0; i < FDS; i++) {
        const struct descriptor *old = world.fds[i].descriptor;
        if (!old)
            continue;
        modes[i] = (struct open_mode){.opener = old->opener, .reads = old->reads, .writes = old->writes};
        files[i] = old->file->owner;
    }
    world_drop_machine();
    for (size_t i = 0; i < FDS; i++) {
        struct fd *fd = &world.fds[i];
        if (files[i])
            fd->descriptor = written_restore(machine, world_open_file(files[i]), fd, &fd->bookmark, &modes[i], true);
        world_take_outputs();
    }
}

static void note_loss(void *unused, const struct written_loss *loss)
{
    (void)unused;
    world.loss = *loss;
    world.loss_count++;
}

static bool has_ended(void *unused, int32_t pid)
{
    (void)unused;
    return pid == CHILD && world.is_child_reaped;
}

int world_begin(void **unused)
{
    (void)unused;
    world = (struct world){.written = {.interval_ms = INTERVAL_MS,
                                       .hooks = {.is_reaped = has_ended, .lost = note_loss},
                                       .session = 1,
                                       .now_ms = 1},
                           .sessions = 1};
    for (struct file *file = world.files; file < world.files + FILES; file++)
        file->tree = (struct committed){.data = data_new("........", 8), .counted = true, .mzxid = 1};
    return 0;
}

int world_end(void **unused)
{
    (void)unused;
    world_drop_machine();
    for (struct file *file = world.files; file < world.files + FILES; file++)
        data_unref(file->tree.data);
    return 0;
}
