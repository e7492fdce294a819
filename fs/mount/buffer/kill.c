/* Decides which buffers a kill may drop: only those on which nothing depends that survives the kill. */
#include <utlist.h>

#include "fs/mount/buffer/pending.h"

bool pending_outlives_kills(const struct pending_version *version)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (version->writers[i]->bookmark->keeps_writes)
            return true;
    return version->is_spared || pending_is_sealed(version);
}

bool pending_is_doomed(const struct pending_version *version)
{
    for (size_t i = 0; version && i < version->writer_count; i++)
        if (!version->writers[i]->killed)
            return false;
    return version && !version->author_count && !pending_outlives_kills(version);
}

/* --- mappings --- */

/* A creator that only reads has a part in its new file too, so the length of the list is not this number. */
static unsigned count_writable(const struct pending_version *buffer)
{
    unsigned count = 0;
    for (size_t i = 0; i < buffer->writer_count; i++)
        count += buffer->writers[i]->writes;
    return count;
}

/* The kernel writes a dirty page through any descriptor that maps the file, and other processes see the page without a
 * request. So a page is one descriptor's work only if that is the one writer of a rewrite or of a new file. */
void kill_share_page(struct pending_version *buffer)
{
    const struct written_file *file = buffer->file;
    const size_t joined = buffer->writer_count;
    struct descriptor *descriptor;
    buffer->mapped = true;
    buffer->is_spared |= file->writers > 1 || (!pending_is_whole(buffer) && file->committed.state != FILE_UNBORN);
    DL_FOREACH((count_writable(buffer) < file->writers ? file->descriptors : NULL), descriptor)
    {
        if (descriptor_may_store(descriptor))
            pending_join(buffer, descriptor);
    }
    if (buffer->writer_count > joined)
        pending_mark(buffer);
}

/* --- databases --- */

static bool has_writes_of(const struct pending_version *version, int32_t pid)
{
    return version->written_ms && (pending_is_of(version, pid) || pending_has_author(version, pid));
}

static bool changes_locked_file(const struct written *written, int32_t pid)
{
    const struct written_file *file;
    DL_FOREACH2(written->locked_files, file, locked_next)
    {
        for (const struct pending_version *version = file->versions; version; version = version->next)
            if (!pending_is_whole(version) && has_writes_of(version, pid))
                return true;
    }
    return false;
}

/* Another process that has a part in the version may still commit it. */
static bool may_outlive_kill_of(const struct pending_version *version, int32_t pid)
{
    for (size_t i = 0; i < version->writer_count; i++)
        if (version->writers[i]->opener != pid)
            return true;
    return pending_outlives_kills(version) || version->author_count > (pending_has_author(version, pid) ? 1u : 0u);
}

/* A database needs its journal. The reverse holds too: a log is written over once its pages are in the database. */
void kill_keep_in_step(struct written *written, int32_t pid)
{
    struct pending_version *version = pid > 0 && changes_locked_file(written, pid) ? written->versions : NULL;
    while (version && !(has_writes_of(version, pid) && may_outlive_kill_of(version, pid)))
        version = version->all_next;
    for (version = version ? written->versions : NULL; version; version = version->all_next)
        version->is_spared |= has_writes_of(version, pid);
}

void kill_follow_seal(struct written *written, const struct pending_version *sealed)
{
    if (!sealed->written_ms || (written->versions == sealed && !sealed->all_next))
        return;
    for (unsigned i = 0; i < sealed->author_count; i++)
        kill_keep_in_step(written, sealed->authors[i]);
    for (size_t i = 0; i < sealed->writer_count; i++)
        if (!pending_has_author(sealed, sealed->writers[i]->opener))
            kill_keep_in_step(written, sealed->writers[i]->opener);
}
