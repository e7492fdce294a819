/* Handles the result of a commit. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/buffer/pending.h"
#include "fs/mount/buffer/reader.h"

/* --- success --- */

/* Commits a version of a file that the tree does not have. */
static void commit_here(struct written *written, const struct pending_version *version)
{
    struct written_file *file = version->file;
    struct committed now = file->committed;
    struct data *longer;
    now.data = data_ref(now.data);
    now.mtime_ns = version->mtime_ns ? version->mtime_ns : now.mtime_ns;
    if (version->stage.open)
        stage_apply(&version->stage, &now.data);
    if (pending_appends(version) &&
        data_edit(now.data, &(struct edit){EDIT_APPEND, 0, version->sponsor->append}, 1, &longer) == ERR_OK) {
        data_unref(now.data);
        now.data = longer;
    }
    generation_commit(written, file, now, pending_is_whole(version));
    data_unref(now.data);
}

/* Another host may have replaced the file between a process's write and its commit. */
static void move_process_on(struct written *written, const struct descriptor *writer)
{
    struct descriptor *reader;
    DL_FOREACH((writer->file->behind ? writer->file->descriptors : NULL), reader)
    {
        if (reader->behind_prev && reader->scan != SCAN_KEEPS && reader->opener &&
            (reader->opener == writer->opener || reader->opener == writer->writer))
            reader_move_on(written, reader);
    }
}

/* The readers of the version go on with the file, unless the tree has already replaced that content again. */
static void move_readers_on(struct written *written, const struct pending_version *version)
{
    struct written_file *file = version->file;
    struct descriptor *descriptor;
    const bool is_current =
        pending_is_whole(version) && ((file->committed.rewrites - version->rewrites) & LIMIT_REWRITES) <= 1;
    DL_FOREACH((is_current ? file->descriptors : NULL), descriptor)
    {
        if (descriptor->generation != version->generation)
            continue;
        descriptor->generation = file->generation;
        descriptor->bookmark->rewrites = file->committed.rewrites;
    }
    for (size_t i = 0; i < version->writer_count; i++)
        move_process_on(written, version->writers[i]);
    if (version->subject && version->changes)
        move_process_on(written, version->subject);
}

static void succeed(struct written *written, struct pending_version *version)
{
    struct written_file *file = version->file;
    move_readers_on(written, version);
    pending_replace_losses(written, version);
    if (version->subject && version->sponsor && version->sponsor->closes && version->writer_count)
        version->subject->bookmark->unclosed = false;
    pending_end(written, version, ERR_OK);
    generation_refresh(written, file);
}

/* --- failure --- */

/* Makes a SENT version the first QUEUED one, or fails it if a writer has got an error meanwhile. */
static void requeue(struct written *written, struct pending_version *version)
{
    pending_place(version, version->file); /* A descriptor that has moved may have brought a second SENT version. */
    pending_enter(written, version, PENDING_QUEUED);
    truncation_restage(written, version);
    pending_fail_broken(written, version->file);
}

static bool has_final_waiter(const struct pending_version *version)
{
    for (size_t i = 0; i < version->waiter_count; i++)
        if (version->waiters[i].waiter->final && !version->waiters[i].is_bystander)
            return true;
    return false;
}

/* Returns whether the append is the last write of its descriptor's rewrite. */
static bool append_ends_rewrite(const struct pending_version *version)
{
    return pending_appends(version) && pending_has_writer(version, version->subject) && pending_is_whole(version) &&
           version->file->committed.state == FILE_NAMED;
}

/* Only buffered writes are sent again, and never an append. If the commit did succeed, the repetition adds
 * nothing, but it overwrites what another host has written to the same bytes since. This lets a log that stays open
 * survive an outage. */
static void put_off(struct written *written, struct written_file *file, int code)
{
    struct pending_version *version = file->versions, *next;
    while (version && pending_is_sealed(version)) {
        const bool is_lost =
            version->state == PENDING_QUEUED && (has_final_waiter(version) || append_ends_rewrite(version));
        if (is_lost)
            pending_fail(written, version, code);
        version = is_lost ? file->versions : version->next;
    }
    DL_FOREACH_SAFE(file->versions, version, next)
    {
        if (version->state != PENDING_QUEUED)
            continue;
        pending_answer(written, version, code);
        version->subject = NULL;
        if (version->writer_count)
            timer_set(written, &version->timer);
        else
            pending_discard(written, version, code);
    }
}

/* A descriptor whose path has failed its check has no file to write to. */
static void fail(struct written *written, struct pending_version *version, int code)
{
    struct descriptor *checked = version->writer_count || version->changes ? NULL : version->subject;
    if (checked && !is_outage(code))
        descriptor_break(written, checked, code);
    pending_fail(written, version, code);
}

/* Returns whether a version can be committed without its append, which was refused. The appender's own changes cannot:
 * a rewrite would end as an empty file. */
static bool outlives_append(const struct pending_version *version)
{
    return pending_appends(version) && version->writer_count &&
           !(version->stage.open && pending_has_writer(version, version->subject));
}

static void refuse_append(struct written *written, struct pending_version *version, int code)
{
    size_t at = 0;
    while (version->waiters[at].waiter != version->sponsor)
        at++;
    waiter_answer(written, version->sponsor, code);
    version->waiters[at] = version->waiters[--version->waiter_count];
    version->sponsor = NULL;
    version->subject = NULL;
    requeue(written, version);
}

void *written_answered(struct written *written, struct pending_version *version, int code)
{
    struct written_file *file = version->file;
    const enum file_state state = file->committed.state;
    assert(version->state == PENDING_SENT && !version->send_prev);
    if (code == ERR_OK || code == ERR_BASE_CHANGED)
        truncations_place(version);
    if (code == ERR_NO_NODE && state == FILE_LOST)
        code = ERR_SESSION_EXPIRED;
    const bool has_more = code == ERR_OK && version->part_end;
    if (code == ERR_NO_NODE || (code == ERR_OK && state == FILE_TEXT)) {
        commit_here(written, version);
        code = ERR_OK;
    }
    if (has_more) {
        written->bytes -= version->stage.bytes;
        stage_forget(&version->stage, version->part_end);
        written->bytes += version->stage.bytes;
        requeue(written, version);
    } else if (code == ERR_OK) {
        succeed(written, version);
    } else if (is_outage(code) && version->session == written->session) {
        requeue(written, version);
        put_off(written, file, code);
        return file->owner;
    } else if (code == ERR_BASE_CHANGED && version->session == written->session) {
        version->misses++;
        requeue(written, version);
    } else if (outlives_append(version) && version->session == written->session) {
        refuse_append(written, version, code);
    } else {
        fail(written, version, code);
    }
    timers_catch_up(written, file);
    pending_send_next(written, file);
    return file->owner;
}
