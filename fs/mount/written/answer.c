/* Handles the result of a commit. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"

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
    if (version->sponsor && version->sponsor->append.len &&
        data_edit(now.data, &(struct edit){EDIT_APPEND, 0, version->sponsor->append}, 1, &longer) == ERR_OK) {
        data_unref(now.data);
        now.data = longer;
    }
    generation_commit(written, file, now, pending_is_whole(version));
    data_unref(now.data);
}

static void move_process_on(struct written *written, struct descriptor *descriptor)
{
    struct written_file *file = descriptor->file;
    if (descriptor->behind_prev)
        generation_enter(written, descriptor, file->generation);
    if (descriptor->opener)
        generation_changed_by(written, file, &(struct family){1, {descriptor->opener}});
    if (descriptor->writer)
        generation_changed_by(written, file, &(struct family){1, {descriptor->writer}});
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
        generation_enter(written, descriptor, file->generation);
    }
    for (size_t i = 0; i < version->writer_count; i++)
        move_process_on(written, version->writers[i]);
    if (version->subject && version->changed)
        move_process_on(written, version->subject);
    generation_changed_by(written, file, &version->family);
}

static void succeed(struct written *written, struct pending_version *version)
{
    struct written_file *file = version->file;
    const uint64_t changed = version->changed;
    move_readers_on(written, version);
    if (version->subject && version->sponsor && version->sponsor->closes && version->writer_count)
        version->subject->bookmark->unclosed = false;
    pending_end(written, version, ERR_OK);
    pending_supersede(written, file, changed);
}

/* --- failure --- */

static bool is_outage(int code)
{
    return code == ERR_NO_QUORUM || code == ERR_TOO_MANY || code == ERR_OUTCOME_UNKNOWN;
}

static bool has_final_waiter(const struct pending_version *version)
{
    for (size_t i = 0; i < version->waiter_count; i++)
        if (version->waiters[i]->final)
            return true;
    return false;
}

/* Only buffered writes are sent again, and never an append. If the commit did succeed, the repetition adds
 * nothing, but it overwrites what another host has written to the same bytes since. This lets a log that stays open
 * survive an outage. */
static void put_off(struct written *written, struct written_file *file, int code, uint64_t now_ms)
{
    struct pending_version *version = file->versions, *next;
    while (version && pending_is_sealed(version)) {
        const bool is_lost = version->state == PENDING_QUEUED && has_final_waiter(version);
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
            timer_set(written, &version->timer, now_ms);
        else
            pending_end(written, version, code);
    }
}

/* A descriptor whose path has failed its check has no file to write to. */
static void fail(struct written *written, struct pending_version *version, int code)
{
    struct descriptor *checked = version->writer_count || version->changed ? NULL : version->subject;
    if (checked && !is_outage(code))
        descriptor_break(written, checked, code);
    pending_fail(written, version, code);
}

/* Returns whether a version can be committed without its append, which was refused. The appender's own changes cannot:
 * a rewrite would end as an empty file. */
static bool outlives_append(const struct pending_version *version)
{
    const bool appends = version->sponsor && version->sponsor->append.len;
    return appends && version->writer_count && !(version->stage.open && pending_has_writer(version, version->subject));
}

static void refuse_append(struct written *written, struct pending_version *version, int code)
{
    assert(version->waiters[0] == version->sponsor);
    waiter_answer(written, version->sponsor, code);
    version->waiters[0] = version->waiters[--version->waiter_count];
    version->sponsor = NULL;
    version->subject = NULL;
    pending_requeue(written, version);
}

void written_answered(struct written *written, struct pending_version *version, int code, uint64_t now_ms)
{
    struct written_file *file = version->file;
    const enum file_state state = file->committed.state;
    assert(version->state == PENDING_SENT && !version->send_prev);
    if (code == ERR_NO_NODE && state == FILE_LOST)
        code = ERR_SESSION_EXPIRED;
    if (code == ERR_NO_NODE || (code == ERR_OK && state == FILE_TEXT)) {
        commit_here(written, version);
        code = ERR_OK;
    }
    if (code == ERR_OK) {
        succeed(written, version);
    } else if (is_outage(code) && version->session == written->session) {
        pending_requeue(written, version);
        put_off(written, file, code, now_ms);
        return;
    } else if (code == ERR_BASE_CHANGED && version->session == written->session) {
        version->missed_base = true;
        pending_requeue(written, version);
    } else if (outlives_append(version) && version->session == written->session) {
        refuse_append(written, version, code);
    } else {
        fail(written, version, code);
    }
    timers_catch_up(written, file, now_ms);
    pending_send_next(written, file);
}
