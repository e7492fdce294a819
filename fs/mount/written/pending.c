#include "fs/mount/written/pending.h"

#include <assert.h>
#include <stdlib.h>
#include <utlist.h>

#include "proto/base/memory.h"

bool family_has(const struct family *family, int32_t pid)
{
    for (unsigned i = 0; i < family->count; i++)
        if (family->pids[i] == pid)
            return true;
    return false;
}

/* --- timers --- */

void timer_cancel(struct written *written, struct written_timer *timer)
{
    if (timer->due_ms)
        DL_DELETE(written->timers, timer);
    timer->due_ms = 0;
}

/* All timers have the same interval, so the newest comes last. Threads read the clock before they get the machine's
 * lock, so a time may be slightly older than the previous one. */
void timer_set(struct written *written, struct written_timer *timer, uint64_t now_ms)
{
    timer_cancel(written, timer);
    timer->due_ms = now_ms + written->interval_ms;
    if (written->timers && written->timers->prev->due_ms > timer->due_ms)
        timer->due_ms = written->timers->prev->due_ms;
    DL_APPEND(written->timers, timer);
}

/* --- properties --- */

bool pending_has_writer(const struct pending_version *version, const struct descriptor *descriptor)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (version->writers[i] == descriptor)
            return true;
    return false;
}

bool pending_is_owned(const struct pending_version *version, const struct family *family)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (family_has(family, version->writers[i]->opener) || family_has(family, version->writers[i]->writer))
            return true;
    return false;
}

bool pending_is_public(const struct pending_version *version)
{
    return !pending_is_whole(version) || version->mapped || version->file->committed.state != FILE_NAMED;
}

bool pending_dies_with(const struct pending_version *version, int32_t opener)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (version->writers[i]->opener != opener || version->writers[i]->bookmark->keeps_writes)
            return false;
    return pending_is_open(version);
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
    struct pending_version *version;
    DL_FOREACH(descriptor->file->versions, version)
    {
        if (!pending_is_sealed(version) && pending_has_writer(version, descriptor))
            break;
    }
    return version;
}

/* The next worker can create a file again, and an unborn file is empty without a truncation. A DORMANT truncation
 * counts, because without it the descriptor's next write would land in another writer's content. */
static bool has_changes(const struct pending_version *version)
{
    return version->written_ms || version->attr.mask || (version->stage.open && version->changed);
}

bool pending_is_dirty(const struct descriptor *descriptor)
{
    const struct pending_version *version;
    DL_FOREACH(descriptor->file->versions, version)
    {
        if (has_changes(version) && pending_has_writer(version, descriptor))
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

struct pending_version *pending_new(struct written *written, struct written_file *file, const struct actor *actor)
{
    struct pending_version *version = mem_new(sizeof *version);
    version->state = PENDING_EMPTY;
    version->author = actor->author;
    version->session = written->session;
    version->timer.version = version;
    pending_place(version, file);
    DL_APPEND2(written->versions, version, all_prev, all_next);
    return version;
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

/* --- sealing and sending --- */

void pending_send_next(struct written *written, struct written_file *file)
{
    struct pending_version *version = file->versions;
    if (!version || version->state != PENDING_QUEUED)
        return;
    version->state = PENDING_SENT;
    version->rewrites = file->committed.rewrites;
    timer_cancel(written, &version->timer);
    DL_APPEND2(written->to_send, version, send_prev, send_next);
}

/* The truncation of a new file would only remove what other hosts write to the file meanwhile. */
static void drop_needless_truncation(struct written *written, struct pending_version *version)
{
    struct written_file *file = version->file;
    const bool is_empty = file->committed.state == FILE_UNBORN && !pending_is_sealed(file->versions);
    if (version->written_ms || (version->changed && !is_empty))
        return;
    if (pending_is_whole(version)) {
        generation_end(written, file, version->generation, NULL, 0);
        /* Without the truncation, its family would see the content from before it until the commit ends. */
        generation_changed_by(written, file, &version->family);
    }
    stage_clear(&version->stage);
    pending_mark(version);
}

void pending_seal(struct written *written, struct pending_version *version)
{
    assert(version->state != PENDING_DORMANT);
    if (!pending_is_sealed(version)) {
        drop_needless_truncation(written, version);
        version->state = PENDING_QUEUED;
        timer_cancel(written, &version->timer);
        pending_place(version, version->file);
        /* Once a part is committed, dropping the rest would protect no whole version. */
        for (size_t i = 0; i < version->writer_count; i++)
            version->writers[i]->bookmark->keeps_writes |= version->written_ms && version->writers[i]->writer;
    }
    pending_send_next(written, version->file);
}

void pending_await(struct pending_version *version, struct waiter *waiter)
{
    assert(pending_is_sealed(version));
    if (!waiter)
        return;
    version->waiters =
        mem_reserve(version->waiters, &version->waiter_room, version->waiter_count + 1, sizeof *version->waiters);
    version->waiters[version->waiter_count++] = waiter;
    waiter->awaited++;
}

/* --- the end --- */

void waiter_answer(struct written *written, struct waiter *waiter, int code)
{
    assert(waiter->awaited);
    if (waiter->code == ERR_OK)
        waiter->code = code;
    if (!--waiter->awaited)
        DL_APPEND(written->to_answer, waiter);
}

void pending_answer(struct written *written, struct pending_version *version, int code)
{
    for (size_t i = 0; i < version->waiter_count; i++)
        waiter_answer(written, version->waiters[i], code);
    version->waiter_count = 0;
    version->sponsor = NULL;
}

static void end_own_generation(struct written *written, const struct pending_version *version)
{
    if (pending_is_whole(version))
        generation_end(written, version->file, version->generation, version->stage.view, version->mtime_ns);
}

void pending_suspend(struct written *written, struct pending_version *version)
{
    assert(pending_is_open(version));
    version->state = PENDING_DORMANT;
    timer_cancel(written, &version->timer);
    end_own_generation(written, version);
    version->generation = ++written->counter;
}

void pending_end(struct written *written, struct pending_version *version, int code)
{
    if (version->send_prev)
        DL_DELETE2(written->to_send, version, send_prev, send_next);
    pending_answer(written, version, code);
    timer_cancel(written, &version->timer);
    DL_DELETE(version->file->versions, version);
    DL_DELETE2(written->versions, version, all_prev, all_next);
    end_own_generation(written, version);
    pending_mark(version);
    written->bytes -= version->stage.bytes;
    stage_clear(&version->stage);
    data_unref(version->base);
    free(version->writers);
    free(version->waiters);
    free(version);
}

void descriptor_break(struct written *written, struct descriptor *descriptor, int code)
{
    assert(code != ERR_OK);
    if (descriptor->error)
        return;
    descriptor->error = code;
    descriptor->bookmark->dirty = true;
    timer_cancel(written, &descriptor->timer);
    DL_APPEND2(written->unreported, descriptor, unreported_prev, unreported_next);
}

/* Returns a version that could still be sent although a writer has an error, and sets *code to that error. */
static struct pending_version *find_broken(const struct written_file *file, int *code)
{
    struct pending_version *version;
    DL_FOREACH(file->versions, version)
    {
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): pending_end unlinks a version before it frees that version. */
        for (size_t i = 0; i < version->writer_count && version->state != PENDING_SENT; i++)
            if ((*code = version->writers[i]->error))
                return version;
    }
    return NULL;
}

static void lose(struct written *written, struct pending_version *version, int code)
{
    for (size_t i = 0; i < version->writer_count; i++)
        descriptor_break(written, version->writers[i], code);
    pending_end(written, version, code);
}

/* If a later version of the same descriptor were committed, the file would have a gap where the lost writes belong. */
void pending_fail_broken(struct written *written, const struct written_file *file)
{
    int code;
    for (struct pending_version *version; (version = find_broken(file, &code));)
        lose(written, version, code);
}

void pending_fail(struct written *written, struct pending_version *version, int code)
{
    const struct written_file *file = version->file;
    lose(written, version, code);
    pending_fail_broken(written, file);
}

void pending_requeue(struct written *written, struct pending_version *version)
{
    assert(version->state == PENDING_SENT);
    pending_place(version, version->file); /* A descriptor that has moved may have brought a second SENT version. */
    version->state = PENDING_QUEUED;
    pending_fail_broken(written, version->file);
}

static bool is_superseded(const struct pending_version *version, uint64_t changed)
{
    const bool appends = version->sponsor && version->sponsor->append.len;
    const bool waits = version->state == PENDING_EMPTY || (version->state == PENDING_QUEUED && version->stage.open);
    return waits && !version->written_ms && !appends && version->changed < changed;
}

/* A truncation that stays with its descriptor lets a later write begin a whole version after all. */
void pending_supersede(struct written *written, struct written_file *file, uint64_t changed)
{
    struct pending_version *version, *next;
    DL_FOREACH_SAFE(file->versions, version, next)
    {
        if (!is_superseded(version, changed))
            continue;
        if (version->attr.mask) {
            end_own_generation(written, version);
            stage_clear(&version->stage);
            version->mtime_ns = 0;
        } else if (version->state == PENDING_EMPTY && version->stage.open) {
            pending_suspend(written, version);
        } else {
            pending_end(written, version, ERR_OK);
        }
    }
}
