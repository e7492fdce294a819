/* Discards the versions that cannot be committed, and sees to it that each such loss is reported. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/buffer/pending.h"
#include "fs/mount/buffer/states.h"

/* --- discarding --- */

static void publish_loss(const struct written *written, struct written_loss loss)
{
    if (written->hooks.lost)
        written->hooks.lost(written->hooks.arg, &loss);
}

/* A kill loses no bytes. What its truncation has spared of other hosts' commits stays in the file. */
void pending_discard(struct written *written, struct pending_version *version, int cause)
{
    const uint64_t bytes = cause == LOSS_BY_KILL ? 0 : version->stage.bytes;
    if (pending_has_changes(version) && version->file->committed.state != FILE_REMOVED)
        publish_loss(written, (struct written_loss){version->file->owner, version->author, bytes, cause});
    for (struct pending_version *earlier = version->file->versions; earlier != version; earlier = earlier->next)
        earlier->precedes_loss |= version->writer_count > 0;
    for (size_t i = 0; i < version->writer_count; i++)
        descriptor_break(written, version->writers[i], cause);
    pending_end(written, version, cause == LOSS_BY_KILL ? ERR_OK : cause);
}

void descriptor_break(struct written *written, struct descriptor *descriptor, int code)
{
    assert(code > ERR_OK);
    if (descriptor->error)
        return;
    descriptor->error = code;
    descriptor->bookmark->dirty = true;
    if (descriptor->bookmark->loss == LOSS_NONE)
        loss_enter(descriptor, LOSS_UNTOLD);
    timer_cancel(written, &descriptor->timer);
    if (descriptor->bookmark->loss != LOSS_REPLACED)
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

/* If a later version of the same descriptor were committed, the file would have a gap where the lost writes belong. */
void pending_fail_broken(struct written *written, const struct written_file *file)
{
    int code;
    for (struct pending_version *version; (version = find_broken(file, &code));)
        pending_discard(written, version, code);
}

void pending_fail(struct written *written, struct pending_version *version, int code)
{
    const struct written_file *file = version->file;
    pending_discard(written, version, code);
    pending_fail_broken(written, file);
}

void pending_fail_incomplete(struct written *written, const struct written_file *file)
{
    struct pending_version *buffer = file ? pending_buffer(file) : NULL;
    if (pending_is_incomplete(buffer))
        pending_fail(written, buffer, buffer->write_error);
}

void descriptor_lose_worker(struct written *written, struct descriptor *descriptor)
{
    const struct bookmark *bookmark = descriptor->bookmark;
    if (bookmark->loss == LOSS_NONE && bookmark->dirty)
        publish_loss(written, (struct written_loss){descriptor->file->owner, bookmark->author, bookmark->buffered,
                                                    LOSS_BY_CRASH});
    descriptor_break(written, descriptor, ERR_SESSION_EXPIRED);
}

/* --- reporting --- */

int written_report(struct written *written, struct descriptor *descriptor)
{
    if (descriptor->unreported_prev) {
        DL_DELETE2(written->unreported, descriptor, unreported_prev, unreported_next);
        descriptor->unreported_prev = NULL;
    }
    return descriptor->error;
}

int written_take_untold(struct descriptor *descriptor)
{
    if (descriptor->bookmark->loss != LOSS_UNTOLD)
        return ERR_OK;
    loss_enter(descriptor, LOSS_TOLD);
    return descriptor->error;
}

int written_report_by_write(struct written *written, struct descriptor *descriptor)
{
    (void)written_take_untold(descriptor);
    return written_report(written, descriptor);
}

int written_report_by_fsync(struct descriptor *descriptor)
{
    struct descriptor *any;
    int code = descriptor->error;
    DL_FOREACH(descriptor->file->descriptors, any)
    {
        const int untold = written_take_untold(any);
        code = code != ERR_OK ? code : untold;
    }
    return code;
}

/* Another host's rewrite does not count, because that rewrite may be older than the lost write. */
void pending_replace_losses(struct written *written, const struct pending_version *version)
{
    struct descriptor *descriptor;
    if (!pending_is_whole(version) || version->precedes_loss)
        return;
    DL_FOREACH(version->file->descriptors, descriptor)
    {
        if (written_report(written, descriptor) != ERR_OK)
            loss_enter(descriptor, LOSS_REPLACED);
    }
    if (written->hooks.rewritten)
        written->hooks.rewritten(written->hooks.arg, version->file->owner);
}

void written_recovered(struct written *written, struct descriptor *descriptor)
{
    (void)written_report(written, descriptor);
    descriptor->error = ERR_OK;
    loss_enter(descriptor, LOSS_NONE);
    descriptor->bookmark->dirty = pending_is_dirty(descriptor);
}
