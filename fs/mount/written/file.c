/* The inputs that begin and end files and descriptors, and those that tell what the tree has. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"

/* --- files --- */

/* Without a count of rewrites, each change but an append is taken for one. */
static bool is_replaced(const struct committed *before, const struct committed *now)
{
    if (before->counted && now->counted)
        return before->rewrites != now->rewrites;
    return !scan_same_start(before->data, now->data, data_size(before->data));
}

static bool has_no_name(enum file_state state)
{
    return state == FILE_REMOVED || state == FILE_LOST;
}

void written_changed(struct written *written, struct written_file *file, struct committed now)
{
    const enum file_state before = file->committed.state;
    if (!file->generation) {
        generation_commit(written, file, now, true);
        return;
    }
    if (has_no_name(now.state)) {
        file->committed.state = before == FILE_LOST ? before : now.state;
        return;
    }
    if (before == FILE_DELETING && now.state == FILE_UNBORN)
        now.state = before;
    generation_commit(written, file, now, is_replaced(&file->committed, &now));
    /* Another host has published the file. After a commit of this mount, written_answered knows the order. */
    if (before == FILE_UNBORN && now.state == FILE_NAMED && file->versions && file->versions->state != PENDING_SENT)
        pending_supersede(written, file, UINT64_MAX);
}

int written_resize_removed(struct written *written, struct written_file *file, uint64_t size)
{
    struct committed now = file->committed;
    assert(has_no_name(now.state));
    const int code =
        data_edit(file->committed.data, &(struct edit){.kind = EDIT_TRUNCATE, .offset = size}, 1, &now.data);
    if (code != ERR_OK)
        return code;
    generation_commit(written, file, now, !size);
    data_unref(now.data);
    return ERR_OK;
}

void written_removal_ended(struct written_file *file)
{
    if (file->committed.state == FILE_DELETING)
        file->committed.state = FILE_UNBORN;
}

void written_free_file(struct written *written, struct written_file *file)
{
    assert(!file->descriptors && !file->writers && !file->behind);
    while (file->versions)
        pending_end(written, file->versions, ERR_SESSION_EXPIRED);
    data_unref(file->committed.data);
}

/* --- descriptors --- */

static void add_descriptor(struct written *written, struct written_file *file, struct descriptor *descriptor)
{
    assert(file->generation && !descriptor->behind_prev);
    descriptor->file = file;
    descriptor->timer.descriptor = descriptor;
    DL_APPEND(file->descriptors, descriptor);
    file->writers += descriptor->writes;
    descriptor->generation = file->generation;
    descriptor->read_at = written->counter;
    generation_enter(written, descriptor, file->generation);
}

static void remove_descriptor(struct written *written, struct descriptor *descriptor)
{
    generation_enter(written, descriptor, 0);
    DL_DELETE(descriptor->file->descriptors, descriptor);
    descriptor->file->writers -= descriptor->writes;
}

/* Makes the descriptor publish its unborn file. A creator that cannot read has begun with an empty file, so its writes
 * replace what other hosts have written since. A creator that reads, such as a database, shares the file with them. */
static void begin_creation(struct written *written, struct descriptor *descriptor, const struct actor *actor,
                           bool whole)
{
    descriptor->bookmark->creates = true;
    if (descriptor->error || pending_of(descriptor))
        return;
    struct pending_version *version = pending_new(written, descriptor->file, actor);
    pending_join(version, descriptor);
    version->mtime_ns = version->ctime_ns = descriptor->file->committed.mtime_ns;
    timer_set(written, &version->timer, actor->now_ms);
    if (!whole)
        return;
    (void)stage_truncate(&version->stage, NULL, 0);
    version->generation = ++written->counter;
}

void written_open(struct written *written, struct written_file *file, struct descriptor *descriptor,
                  const struct actor *actor, bool creates)
{
    add_descriptor(written, file, descriptor);
    if (creates)
        begin_creation(written, descriptor, actor, !descriptor->reads);
    if (descriptor->unconfirmed)
        timer_set(written, &descriptor->timer, actor->now_ms);
    if (descriptor->reads)
        written_move_on(written, descriptor, &actor->family);
}

void written_restore(struct written *written, struct written_file *file, struct descriptor *descriptor,
                     const struct actor *actor)
{
    const struct bookmark left = *descriptor->bookmark;
    add_descriptor(written, file, descriptor);
    if (descriptor->reads && left.size && left.rewrites != file->committed.rewrites) {
        descriptor->generation = 0;
        descriptor->bookmark->rewrites = left.rewrites;
        descriptor->bookmark->replaced_by = left.replaced_by;
        generation_fall_behind(written, descriptor);
    }
    if (left.dirty)
        descriptor_break(written, descriptor, ERR_SESSION_EXPIRED);
    if (left.creates && file->committed.state == FILE_UNBORN)
        begin_creation(written, descriptor, actor, !descriptor->reads);
}

/* Takes the descriptor out of the versions, and drops those that it alone kept open. */
static void leave_versions(struct written *written, struct descriptor *descriptor)
{
    struct pending_version *version, *next;
    DL_FOREACH_SAFE(descriptor->file->versions, version, next)
    {
        size_t kept = 0;
        for (size_t i = 0; i < version->writer_count; i++)
            if (version->writers[i] != descriptor)
                version->writers[kept++] = version->writers[i];
        version->writer_count = kept;
        if (version->subject == descriptor)
            version->subject = NULL;
        if (!kept && !pending_is_sealed(version))
            pending_end(written, version, ERR_OK);
    }
    descriptor->bookmark->dirty = pending_is_dirty(descriptor);
    timer_cancel(written, &descriptor->timer);
}

bool written_release(struct written *written, struct descriptor *descriptor, const struct actor *actor)
{
    struct written_file *file = descriptor->file;
    struct descriptor *heir;
    const bool creates = descriptor->bookmark->creates;
    leave_versions(written, descriptor);
    file->writers -= descriptor->writes;
    descriptor->writes = descriptor->bookmark->creates = false;
    if (!creates || file->committed.state != FILE_UNBORN)
        return false;
    DL_SEARCH_SCALAR(file->descriptors, heir, writes, true);
    if (heir)
        begin_creation(written, heir, actor, false);
    else if (!file->versions)
        file->committed.state = FILE_DELETING;
    return file->committed.state == FILE_DELETING;
}

void written_close(struct written *written, struct descriptor *descriptor)
{
    leave_versions(written, descriptor);
    (void)written_report(written, descriptor);
    remove_descriptor(written, descriptor);
    data_unref(descriptor->kept);
}

void written_move(struct written *written, struct descriptor *descriptor, struct written_file *to)
{
    struct written_file *from = descriptor->file;
    struct pending_version *version, *next;
    assert(descriptor->unconfirmed && to != from);
    DL_FOREACH_SAFE(from->versions, version, next)
    {
        if (!pending_is_alone(version, descriptor))
            continue;
        if (pending_is_whole(version)) {
            generation_end(written, from, version->generation, version->stage.view, version->mtime_ns);
            version->generation = ++written->counter; /* The version may come back, and its readers stay behind. */
        }
        version->rewrites = to->committed.rewrites;
        pending_place(version, to);
    }
    /* Writes that are mixed with those of other descriptors cannot move. */
    DL_FOREACH(from->versions, version)
    {
        if (pending_has_writer(version, descriptor) || version->subject == descriptor)
            descriptor_break(written, descriptor, ERR_SESSION_EXPIRED);
    }
    leave_versions(written, descriptor);
    remove_descriptor(written, descriptor);
    add_descriptor(written, to, descriptor);
    descriptor->bookmark->creates = to->committed.state == FILE_UNBORN;
    descriptor->bookmark->dirty = pending_is_dirty(descriptor);
    pending_fail_broken(written, to);
    pending_send_next(written, from);
    pending_send_next(written, to);
}

void written_confirmed(struct written *written, struct descriptor *descriptor)
{
    descriptor->unconfirmed = false;
    timer_cancel(written, &descriptor->timer);
}
