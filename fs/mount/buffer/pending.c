#include "fs/mount/buffer/pending.h"

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/buffer/reader.h"
#include "fs/mount/buffer/states.h"
#include "proto/base/memory.h"

/* --- timers --- */

void timer_cancel(struct written *written, struct written_timer *timer)
{
    if (timer->due_ms)
        DL_DELETE(written->timers, timer);
    timer->due_ms = 0;
}

/* Most timers have the same interval, so the search begins at the end. */
void timer_set_at(struct written *written, struct written_timer *timer, uint64_t due_ms)
{
    timer_cancel(written, timer);
    timer->due_ms = due_ms;
    struct written_timer *before = written->timers ? written->timers->prev : NULL;
    while (before && before->due_ms > due_ms)
        before = before == written->timers ? NULL : before->prev;
    DL_APPEND_ELEM(written->timers, before, timer);
}

void timer_set(struct written *written, struct written_timer *timer)
{
    timer_set_at(written, timer, written->now_ms + written->interval_ms);
}

void visits_wake(struct written *written, const struct written_file *file)
{
    if (file->visits)
        written->visits_due_ms = written->now_ms;
}

/* --- properties --- */

bool pending_has_writer(const struct pending_version *version, const struct descriptor *descriptor)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (version->writers[i] == descriptor)
            return true;
    return false;
}

bool pending_is_of(const struct pending_version *version, int32_t pid)
{
    for (size_t i = 0; pid && i < version->writer_count; i++)
        if (version->writers[i]->opener == pid || version->writers[i]->writer == pid)
            return true;
    return false;
}

bool pending_is_owned(const struct pending_version *version, const struct family *family)
{
    for (unsigned i = 0; i < family->count; i++)
        if (pending_is_of(version, family->pids[i]))
            return true;
    return false;
}

bool pending_is_around(const struct pending_version *version, const struct family *family)
{
    for (size_t i = 0; i < version->writer_count; i++) {
        const struct descriptor *writer = version->writers[i];
        const struct pid_range started = {writer->newest_pid, family->newest_pid};
        for (unsigned place = 0; place < family->count; place++)
            if ((family->pids[place] == writer->opener || family->pids[place] == writer->writer) &&
                (!place || pid_range_has(started, family->pids[place - 1])))
                return true;
    }
    return false;
}

bool pending_has_author(const struct pending_version *version, int32_t pid)
{
    for (unsigned i = 0; i < version->author_count; i++)
        if (version->authors[i] == pid)
            return true;
    return false;
}

bool pending_is_alone(const struct pending_version *version, const struct descriptor *descriptor)
{
    if (version->subject && version->subject != descriptor)
        return false;
    return version->writer_count ? version->writer_count == 1 && version->writers[0] == descriptor
                                 : version->subject == descriptor;
}

struct pending_version *pending_of(const struct descriptor *descriptor)
{
    struct pending_version *buffer = pending_buffer(descriptor->file);
    return buffer && pending_has_writer(buffer, descriptor) ? buffer : NULL;
}

bool pending_is_doomed(const struct pending_version *buffer)
{
    if (!buffer || buffer->state != PENDING_EMPTY)
        return false;
    for (size_t i = 0; i < buffer->writer_count; i++)
        if (!buffer->writers[i]->killed)
            return false;
    return true;
}

/* The next worker can create a file again, and an unborn file is empty without a truncation. */
bool pending_has_changes(const struct pending_version *version)
{
    return version->written_ms || version->attr.mask || (version->stage.open && version->changes);
}

bool pending_is_dirty(const struct descriptor *descriptor)
{
    const struct pending_version *version;
    DL_FOREACH(descriptor->file->versions, version)
    {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): pending_end unlinks a version before it frees that version. */
        if (pending_has_changes(version) && pending_has_writer(version, descriptor))
            return true;
    }
    return descriptor->error;
}

void pending_mark(const struct pending_version *version)
{
    for (size_t i = 0; i < version->writer_count; i++)
        version->writers[i]->bookmark->dirty = pending_is_dirty(version->writers[i]);
}

/* --- the beginning --- */

void pending_place(struct pending_version *version, struct written_file *file)
{
    struct pending_version *later = NULL;
    assert(file);
    if (version->file)
        DL_DELETE(version->file->versions, version);
    version->file = file;
    DL_FOREACH((pending_is_sealed(version) ? file->versions : NULL), later)
    {
        if (!pending_is_sealed(later) || (version->state == PENDING_SENT && later->state == PENDING_QUEUED))
            break;
    }
    DL_PREPEND_ELEM(file->versions, later, version);
}

struct pending_version *pending_new(struct written *written, struct written_file *file, struct author author)
{
    struct pending_version *version = mem_new(sizeof *version);
    version->state = PENDING_EMPTY;
    version->author = author;
    version->session = written->session;
    version->timer.version = version;
    pending_place(version, file);
    DL_APPEND2(written->versions, version, all_prev, all_next);
    return version;
}

void pending_enter(struct written *written, struct pending_version *version, enum pending_state state)
{
    static const bool transitions[PENDING_SENT + 1][PENDING_SENT + 1] = {
        [PENDING_EMPTY] = {[PENDING_WRITTEN] = true, [PENDING_QUEUED] = true},
        [PENDING_WRITTEN] = {[PENDING_EMPTY] = true, [PENDING_QUEUED] = true},
        [PENDING_QUEUED] = {[PENDING_SENT] = true},
        [PENDING_SENT] = {[PENDING_QUEUED] = true},
    };
    assert(transitions[version->state][state]);
    version->state = state;
    timer_cancel(written, &version->timer);
    if (state == PENDING_WRITTEN)
        timer_set(written, &version->timer);
    if (pending_is_sealed(version))
        visits_wake(written, version->file);
    else
        version->written_ms = state == PENDING_WRITTEN ? written->now_ms : 0;
}

void pending_join(struct pending_version *version, struct descriptor *descriptor)
{
    assert(!pending_is_sealed(version) && version->file == descriptor->file);
    if (pending_has_writer(version, descriptor))
        return;
    version->writers =
        mem_reserve(version->writers, &version->writer_room, version->writer_count + 1, sizeof *version->writers);
    version->writers[version->writer_count++] = descriptor;
}

/* --- the content --- */

void pending_edit(struct written *written, struct pending_version *version, struct edit edit)
{
    struct stage *stage = &version->stage;
    written->bytes -= stage->bytes;
    const int code = edit.kind == EDIT_PUT ? stage_write(stage, version->base, edit.offset, edit.data.at, edit.data.len)
                     : edit.kind == EDIT_GROW ? stage_grow(stage, version->base, edit.offset)
                                              : stage_truncate(stage, version->base, edit.offset);
    assert(code == ERR_OK);
    written->bytes += stage->bytes;
}

void pending_end_truncation(struct pending_version *version)
{
    data_unref(version->truncation.removed);
    data_unref(version->truncation.spared);
    version->truncation.removed = version->truncation.spared = NULL;
    truncation_enter(version, TRUNCATION_NONE);
}

void pending_clear(struct written *written, struct pending_version *version)
{
    const struct sight last = {data_ref(version->stage.view), version->generation, version->mtime_ns};
    const bool was_whole = pending_is_whole(version);
    if (data_size(last.data) > data_size(version->file->committed.data))
        generation_doubt_size(version->file);
    written->bytes -= version->stage.bytes;
    stage_clear(&version->stage);
    pending_end_truncation(version);
    if (was_whole)
        generation_end(written, version->file, last);
    data_unref(last.data);
    pending_mark(version);
    visits_wake(written, version->file);
}

/* --- sealing and sending --- */

void pending_send_next(struct written *written, struct written_file *file)
{
    struct pending_version *version = file->versions;
    if (!version || version->state != PENDING_QUEUED)
        return;
    pending_enter(written, version, PENDING_SENT);
    version->rewrites = file->committed.rewrites;
    version->sent_at = written->counter;
    DL_APPEND2(written->to_send, version, send_prev, send_next);
}

/* The truncation of a new file would only remove what other hosts write to the file meanwhile. */
static bool truncates_needlessly(const struct pending_version *version)
{
    const struct written_file *file = version->file;
    const bool is_empty = file->committed.state == FILE_UNBORN && !pending_is_sealed(file->versions);
    return version->stage.open && !version->written_ms && (is_empty || !version->changes);
}

void pending_seal(struct written *written, struct pending_version *version)
{
    if (!pending_is_sealed(version)) {
        if (truncates_needlessly(version))
            pending_clear(written, version);
        pending_enter(written, version, PENDING_QUEUED);
        pending_place(version, version->file);
        for (size_t i = 0; i < version->writer_count && version->written_ms; i++)
            if (version->writers[i]->writer)
                version->writers[i]->bookmark->keeps_writes = version->writers[i]->bookmark->has_committed = true;
    }
    pending_send_next(written, version->file);
}

void pending_await(struct pending_version *version, struct awaiting awaiting)
{
    if (!awaiting.waiter)
        return;
    version->waiters =
        mem_reserve(version->waiters, &version->waiter_room, version->waiter_count + 1, sizeof *version->waiters);
    version->waiters[version->waiter_count++] = awaiting;
    awaiting.waiter->awaited++;
}

void pending_commit(struct written *written, struct pending_version *version, struct waiter *waiter)
{
    pending_seal(written, version);
    pending_await(version, (struct awaiting){.waiter = waiter});
}

/* --- the end --- */

bool is_outage(int code)
{
    return code == ERR_NO_QUORUM || code == ERR_TOO_MANY || code == ERR_OUTCOME_UNKNOWN;
}

void waiter_answer(struct written *written, struct waiter *waiter, int code)
{
    assert(waiter->awaited);
    if (waiter->code == ERR_OK)
        waiter->code = code;
    if (!--waiter->awaited)
        DL_APPEND(written->to_answer, waiter);
}

/* After an outage the writes may still come, so a bystander must not go on either. */
void pending_answer(struct written *written, struct pending_version *version, int code)
{
    for (size_t i = 0; i < version->waiter_count; i++)
        waiter_answer(written, version->waiters[i].waiter,
                      version->waiters[i].is_bystander && !is_outage(code) ? ERR_OK : code);
    version->waiter_count = 0;
    version->sponsor = NULL;
}

void pending_end(struct written *written, struct pending_version *version, int code)
{
    if (version->send_prev)
        DL_DELETE2(written->to_send, version, send_prev, send_next);
    pending_answer(written, version, code);
    timer_cancel(written, &version->timer);
    DL_DELETE(version->file->versions, version);
    DL_DELETE2(written->versions, version, all_prev, all_next);
    pending_clear(written, version);
    data_unref(version->base);
    free(version->writers);
    free(version->waiters);
    free(version);
}

void pending_leave(struct written *written, struct descriptor *descriptor)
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
            pending_discard(written, version, descriptor->killed ? LOSS_BY_KILL : ERR_SESSION_EXPIRED);
    }
    descriptor->bookmark->dirty = pending_is_dirty(descriptor);
    timer_cancel(written, &descriptor->timer);
}
