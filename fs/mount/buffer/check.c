/* Asserts the invariants of machine.h. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/buffer/pending.h"

static void check_writer(const struct pending_version *version, const struct descriptor *writer)
{
    assert(writer->file == version->file);
    assert(!writer->error || version->state == PENDING_SENT); /* 5 */
}

static void check_version(const struct pending_version *version)
{
    const bool is_first = version == version->file->versions;
    assert(is_first || pending_is_sealed(version->prev) || !pending_is_sealed(version)); /* 1 */
    assert(is_first || version->prev->state == PENDING_SENT || version->state != PENDING_SENT);
    if (!pending_is_sealed(version)) /* 2 */
        assert(!version->next && version->writer_count && !version->sponsor && !version->subject);
    if (version->state == PENDING_WRITTEN || (version->state == PENDING_QUEUED && is_first)) /* 4 */
        assert(version->timer.due_ms);
    assert(version->state != PENDING_EMPTY || (!version->written_ms && !version->waiter_count));
    assert(version->state != PENDING_WRITTEN || version->written_ms);
    assert(!version->send_prev || version->state == PENDING_SENT);
    assert(version->truncation.state == TRUNCATION_NONE || pending_is_whole(version)); /* 9 */
    assert(version->truncation.state != TRUNCATION_LAPSED || version->state == PENDING_SENT);
    stage_check(&version->stage);
    for (size_t i = 0; i < version->writer_count; i++)
        check_writer(version, version->writers[i]);
}

static bool has_generation(const struct written_file *file, uint64_t generation)
{
    const struct pending_version *version;
    DL_FOREACH(file->versions, version)
    {
        if (pending_is_whole(version) && version->generation == generation)
            return true;
    }
    return file->generation == generation;
}

static void check_kept(const struct descriptor *descriptor)
{
    const bool is_current = has_generation(descriptor->file, descriptor->generation);
    if (descriptor_is_reader(descriptor))
        assert(!descriptor->behind_prev == (is_current && descriptor->scan != SCAN_KEEPS)); /* 7 */
    else
        assert(!descriptor->behind_prev && !descriptor->kept && !descriptor->bookmark->size); /* 3 */
    assert(is_current || descriptor->scan == SCAN_NONE);
    assert(!descriptor->old == !(descriptor->behind_prev && descriptor->kept));
}

static void check_pass(const struct pass *pass)
{
    assert(pass->state == PASS_NONE || (pass->state == PASS_TRUNCATED) == !pass->end); /* 12 */
    assert(pass->truncated_ms || pass->state == PASS_NONE || pass->state == PASS_OVERWRITES);
}

static void check_states(const struct descriptor *descriptor)
{
    const struct bookmark *bookmark = descriptor->bookmark;
    if (descriptor_is_reader(descriptor)) /* 10 */
        assert(bookmark->pass.state == PASS_NONE && bookmark->rewrite == REWRITE_NONE);
    else
        assert(bookmark->progress == PROGRESS_UNREAD);
    assert(bookmark->progress != PROGRESS_UNREAD || descriptor->scan == SCAN_NONE); /* 11 */
    assert(!descriptor->has_unconfirmed_fstat || descriptor_has_read_to_end(descriptor));
    assert((bookmark->loss == LOSS_NONE) == !descriptor->error);
    check_pass(&bookmark->pass);
    assert(bookmark->keeps_writes || !bookmark->has_committed); /* 13 */
}

static void check_descriptors(const struct written_file *file)
{
    const struct descriptor *descriptor;
    unsigned writers = 0, behind = 0;
    DL_FOREACH(file->descriptors, descriptor)
    {
        assert(descriptor->file == file);
        check_kept(descriptor);
        check_states(descriptor);
        assert(descriptor->bookmark->dirty == pending_is_dirty(descriptor)); /* 6 */
        writers += descriptor->writes;
        behind += descriptor->behind_prev != NULL;
    }
    assert(writers == file->writers && behind == file->behind);
}

static void check_timers(const struct written *written)
{
    const struct written_timer *timer;
    DL_FOREACH(written->timers, timer)
    {
        assert(timer->due_ms && (!timer->next || timer->due_ms <= timer->next->due_ms));
    }
}

void written_check(const struct written *written)
{
    const struct pending_version *version;
    const struct descriptor *descriptor;
    uint64_t bytes = 0;
    DL_FOREACH2(written->versions, version, all_next)
    {
        check_version(version);
        if (version == version->file->versions)
            check_descriptors(version->file);
        bytes += version->stage.bytes;
    }
    assert(bytes == written->bytes && written->old_bytes <= LIMIT_OLD_BYTES); /* 8 */
    check_timers(written);
    DL_FOREACH2(written->behind, descriptor, behind_next)
    {
        check_kept(descriptor);
        check_states(descriptor);
    }
    DL_FOREACH2(written->unreported, descriptor, unreported_next)
    {
        assert(descriptor->error && descriptor->bookmark->dirty);
    }
}
