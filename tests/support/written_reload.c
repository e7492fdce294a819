#include "tests/support/written_reload.h"

#include "fs/mount/buffer/carry.h"
#include "fs/mount/buffer/pending.h"
#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "tests/support/written_world.h"

/* --- the state, as machine.h defines it. The export is under test, so it is not used here --- */

enum { MAX_FIELDS = 1024 };

struct fields {
    size_t count;
    struct {
        const char *name;
        uint64_t value;
    } list[MAX_FIELDS];
};

static void note_field(struct fields *to, const char *name, uint64_t value)
{
    assert_true(to->count < MAX_FIELDS);
    to->list[to->count].name = name;
    to->list[to->count++].value = value;
}

#define NOTE(to, value) note_field(to, #value, (uint64_t)(value))

static void note_stage(struct fields *to, const struct stage *stage)
{
    NOTE(to, stage->open);
    NOTE(to, data_hash(stage->view));
    NOTE(to, stage->bytes);
    NOTE(to, stage->truncated);
    NOTE(to, stage->low);
    NOTE(to, stage->least);
    for (size_t i = 0; i < stage->count; i++)
        NOTE(to, hash_bytes(&stage->ranges[i], sizeof *stage->ranges, 0));
}

static void note_attributes(struct fields *to, const struct pending_version *buffer)
{
    NOTE(to, buffer->attr.mask);
    NOTE(to, buffer->attr.mode);
    NOTE(to, buffer->attr.uid);
    NOTE(to, buffer->attr.gid);
    NOTE(to, buffer->mtime_ns);
    NOTE(to, buffer->ctime_ns);
    NOTE(to, buffer->clears_set_id);
}

static void note_buffer(struct fields *to, const struct pending_version *buffer)
{
    NOTE(to, buffer->state);
    NOTE(to, buffer->writer_count);
    NOTE(to, buffer->session);
    NOTE(to, data_hash(buffer->base));
    NOTE(to, buffer->truncation.state);
    NOTE(to, data_hash(buffer->truncation.removed));
    NOTE(to, buffer->truncation.wall_ns);
    NOTE(to, data_hash(buffer->truncation.spared));
    NOTE(to, buffer->generation);
    NOTE(to, buffer->emptied_ms);
    NOTE(to, buffer->written_ms);
    NOTE(to, buffer->paused_ms);
    NOTE(to, buffer->emptier);
    NOTE(to, buffer->thread);
    NOTE(to, buffer->by_open);
    NOTE(to, buffer->precedes_loss);
    NOTE(to, buffer->write_error);
    NOTE(to, buffer->changes);
    NOTE(to, buffer->mapped);
    NOTE(to, buffer->timer.due_ms);
    for (unsigned i = 0; i < buffer->author_count; i++)
        NOTE(to, buffer->authors[i]);
    note_attributes(to, buffer);
    note_stage(to, &buffer->stage);
}

static void note_file(struct fields *to, const struct written_file *file)
{
    NOTE(to, file->committed.state);
    NOTE(to, data_hash(file->committed.data));
    NOTE(to, file->committed.rewrites);
    NOTE(to, file->committed.counted);
    NOTE(to, file->committed.mzxid);
    NOTE(to, file->committed.wall_ns);
    NOTE(to, file->generation);
    NOTE(to, file->writers);
    NOTE(to, file->behind);
    NOTE(to, file->paged);
    NOTE(to, file->versions != NULL);
    if (file->versions)
        note_buffer(to, file->versions);
}

static void note_descriptor(struct fields *to, const struct descriptor *descriptor)
{
    NOTE(to, descriptor->opener);
    NOTE(to, descriptor->reads);
    NOTE(to, descriptor->writes);
    NOTE(to, descriptor->paged);
    NOTE(to, descriptor->locks);
    NOTE(to, descriptor->closer != NULL);
    NOTE(to, descriptor->writer);
    NOTE(to, descriptor->killed);
    NOTE(to, descriptor->error);
    NOTE(to, descriptor->is_stream_known);
    NOTE(to, descriptor->generation);
    NOTE(to, data_hash(descriptor->kept));
    NOTE(to, descriptor->kept_mtime_ns);
    NOTE(to, descriptor->read_at);
    NOTE(to, descriptor->changed_by);
    NOTE(to, descriptor->scan);
    NOTE(to, descriptor->shown_to);
    NOTE(to, descriptor->has_unconfirmed_fstat);
    NOTE(to, descriptor->behind_prev != NULL);
    NOTE(to, descriptor->unreported_prev != NULL);
    NOTE(to, descriptor->bookmark->progress);
    NOTE(to, descriptor->bookmark->read_to);
    NOTE(to, descriptor->bookmark->dirty);
    NOTE(to, pending_of(descriptor) != NULL);
    note_file(to, descriptor->file);
}

static void note_machine(struct fields *to)
{
    to->count = 0;
    for (const struct fd *fd = world.fds; fd < world.fds + FDS; fd++)
        if (fd->descriptor)
            note_descriptor(to, fd->descriptor);
    NOTE(to, machine->now_ms);
    NOTE(to, machine->bytes);
    NOTE(to, machine->old_bytes);
    NOTE(to, machine->keepers);
    NOTE(to, machine->locked_at);
    for (size_t pid = 0; pid < PROCESSES; pid++) {
        NOTE(to, machine->lockers[pid].named_at);
        NOTE(to, machine->lockers[pid].held_at);
    }
}

static void expect_fields(const struct fields *before)
{
    static struct fields after;
    note_machine(&after);
    for (size_t i = 0; i < before->count && i < after.count; i++)
        if (before->list[i].value != after.list[i].value)
            fail_msg("a reload has changed %s", before->list[i].name);
    assert_int_equal(before->count, after.count);
}

/* --- the reload --- */

/* It owns its contents and ranges, because the old machine is dropped before the import. */
struct saved_open_file {
    struct exported_file state;
    struct range *ranges;
    size_t count;
    struct {
        struct fd *fd;
        struct carried_descriptor record;
        struct data *kept;
        int32_t shown_to;
        enum progress before_fstat;
        int write_error;
    } descriptors[FDS];
};

static void save_open_file(const struct written_file *file, struct saved_open_file *to)
{
    to->count = 0;
    if (!file || !file->descriptors)
        return;
    written_export_file(file, &to->state);
    to->ranges = mem_copy(to->state.ranges, to->state.record.buffer.stage.count * sizeof *to->ranges);
    to->state.ranges = to->ranges;
    for (size_t i = 0; i < CARRIED_CONTENTS; i++)
        data_ref(to->state.contents[i]);
    for (const struct descriptor *descriptor = file->descriptors; descriptor; descriptor = descriptor->next) {
        const size_t i = to->count++;
        to->descriptors[i].fd = descriptor->owner;
        to->descriptors[i].kept = data_ref(written_export_descriptor(descriptor, &to->descriptors[i].record));
        to->descriptors[i].shown_to = written_export_shown(descriptor);
        to->descriptors[i].before_fstat = written_export_fstat(descriptor);
        to->descriptors[i].write_error = written_export_interrupted(descriptor);
    }
}

static void restore_open_file(struct file *file, const struct saved_open_file *from)
{
    if (!from->count)
        return;
    written_import_file(machine, world_open_file(file), &from->state);
    for (size_t i = 0; i < from->count; i++) {
        struct fd *fd = from->descriptors[i].fd;
        fd->descriptor = written_import_descriptor(machine, file->written, fd, &fd->bookmark,
                                                   &from->descriptors[i].record, from->descriptors[i].kept);
        written_import_shown(fd->descriptor, from->descriptors[i].shown_to);
        written_import_fstat(fd->descriptor, from->descriptors[i].before_fstat);
        if (from->descriptors[i].write_error)
            written_interrupted(fd->descriptor, from->descriptors[i].write_error);
        data_unref(from->descriptors[i].kept);
    }
    for (size_t i = 0; i < CARRIED_CONTENTS; i++)
        data_unref(from->state.contents[i]);
    free(from->ranges);
}

static void replace_machine(void)
{
    static struct carried_machine record;
    static struct saved_open_file files[FILES];
    const uint64_t counter = machine->counter;
    written_export(machine, &record);
    for (size_t i = 0; i < FILES; i++)
        save_open_file(world.files[i].written, &files[i]);
    world_drop_machine();
    *machine = (struct written){.interval_ms = INTERVAL_MS, .hooks = machine->hooks, .session = machine->session};
    written_import(machine, &record);
    assert_int_equal(machine->counter, counter);
    for (size_t i = 0; i < FILES; i++)
        restore_open_file(&world.files[i], &files[i]);
}

/* A worker has a session and confirms its descriptors before a reload. This world cannot repeat a parked call. */
static bool is_at_rest(void)
{
    size_t parked;
    for (const struct fd *fd = world.fds; fd < world.fds + FDS; fd++)
        if (fd->descriptor && fd->descriptor->unconfirmed)
            return false;
    machine->is_paused = true;
    const bool is_idle = written_is_idle(machine, &parked) && !parked;
    machine->is_paused = false;
    return is_idle && machine->session;
}

static uint64_t time_to_first_timer_ms(void)
{
    return machine->timers ? machine->timers->due_ms - machine->now_ms : 0;
}

bool world_reload(uint64_t pause_ms)
{
    static struct fields before;
    if (!is_at_rest())
        return false;
    const uint64_t remaining_ms = time_to_first_timer_ms();
    note_machine(&before);
    replace_machine();
    expect_fields(&before);
    written_resume(machine, machine->now_ms + pause_ms);
    if (time_to_first_timer_ms() != remaining_ms)
        fail_msg("a pause of %llu ms has counted towards a commit", (unsigned long long)pause_ms);
    world_take_outputs();
    return true;
}
