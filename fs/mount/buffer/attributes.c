/* Decides which size and attributes a call and the kernel get. */
#include <utlist.h>

#include "fs/mount/buffer/pending.h"
#include "fs/mount/buffer/reader.h"
#include "fs/mount/buffer/states.h"
#include "proto/base/number.h"

static void show_version(const struct pending_version *version, struct node_stat *stat)
{
    const struct op_set_attr *attr = &version->attr;
    const uint32_t set_id = attr->mask & ATTR_MODE ? attr->mode : stat->mode;
    if (version->mtime_ns && stat->atime_ns == stat->mtime_ns)
        stat->atime_ns = version->mtime_ns;
    stat->mtime_ns = attr->mask & ATTR_MTIME ? attr->mtime_ns : version->mtime_ns ? version->mtime_ns : stat->mtime_ns;
    stat->atime_ns = attr->mask & ATTR_ATIME ? attr->atime_ns : stat->atime_ns;
    stat->ctime_ns = version->ctime_ns ? version->ctime_ns : stat->ctime_ns;
    stat->mode = version->clears_set_id ? written_without_set_id(set_id) : set_id;
    stat->uid = attr->mask & ATTR_UID ? attr->uid : stat->uid;
    stat->gid = attr->mask & ATTR_GID ? attr->gid : stat->gid;
}

bool written_stat(struct written_file *file, struct node_stat *stat)
{
    const struct pending_version *version;
    bool differs = file_has_no_name(file->committed.state);
    DL_FOREACH(file->versions, version)
    {
        if (!version->writer_count)
            continue;
        show_version(version, stat);
        differs = true;
    }
    if (differs)
        stat->size = data_size(generation_newest(file).data);
    return differs;
}

bool written_has_keeper(struct written *written, struct written_file *file)
{
    static const struct family nobody;
    struct descriptor *descriptor;
    DL_FOREACH((file->versions || file->behind ? file->descriptors : NULL), descriptor)
    {
        if (reader_catch_up(written, descriptor, &nobody))
            return true;
    }
    return false;
}

/* A reader that has read all of its version is a follower or a poller, and must learn of the next version. A reader
 * that seems unused may have read all from the pages that another descriptor has filled. */
static bool is_at_end(const struct descriptor *reader, uint64_t position)
{
    const struct bookmark *bookmark = reader->bookmark;
    if (position)
        return position >= bookmark->size;
    return !bookmark->size || bookmark->progress >= PROGRESS_AT_END ||
           (bookmark->progress == PROGRESS_UNREAD && reader->file->paged);
}

/* The kernel does not say which descriptor an fstat(2) has used, and threads defeat the mount's choice. A reader that
 * uses read(2) stands where its last read has ended, so another position may be that of a second reader. */
static bool may_be_other_reader(const struct descriptor *reader, const struct family *family, uint64_t position)
{
    const struct descriptor *other;
    if (!descriptor_has_read_to_end(reader) || position == reader->bookmark->read_to)
        return false;
    DL_FOREACH(reader->file->descriptors, other)
    {
        if (other != reader && descriptor_is_reader(other) && family_has(family, other->opener))
            return true;
    }
    return false;
}

/* After a lock, a reader that stands at offset 0 is about to read the newest version. The kernel's pages never have an
 * old version, so a mapping with the old size would end its process by SIGBUS. */
int written_fstat(struct written *written, struct descriptor *descriptor, struct visit *visit, uint64_t position,
                  struct node_stat *stat)
{
    struct bookmark *bookmark = descriptor->bookmark;
    const bool keeps = reader_catch_up(written, descriptor, &visit->family);
    const bool at_end = is_at_end(descriptor, position) || (!position && reader_is_shown(descriptor, &visit->family));
    if (reader_is_older(descriptor) && !at_end && !descriptor->paged &&
        (position || !reader_has_named(written, descriptor, &visit->family))) {
        stat->size = bookmark->size;
        stat->mtime_ns = descriptor->kept_mtime_ns ? descriptor->kept_mtime_ns : stat->mtime_ns;
        return ERR_OK;
    }
    visit->kind = VISIT_LOOKS;
    if (reader_must_wait(written, descriptor, visit))
        return ERR_BUSY;
    if (!keeps || !at_end)
        return ERR_OK;
    if (visit->has_position && may_be_other_reader(descriptor, &visit->family, position))
        descriptor->has_unconfirmed_fstat = true;
    else
        progress_enter(descriptor, PROGRESS_TOLD);
    return ERR_OK;
}

uint64_t written_end(struct written *written, struct descriptor *descriptor, const struct family *family)
{
    struct node_stat stat = {.size = data_size(generation_newest(descriptor->file).data)};
    if (reader_is_older(descriptor) && written->locked_at > descriptor->read_at && !pending_buffer(descriptor->file))
        reader_move_on(written, descriptor);
    (void)written_fstat(written, descriptor, &(struct visit){.family = *family}, 0, &stat);
    return stat.size;
}

/* The kernel ends a copy at its own size without asking. So that size must reach as far as any open descriptor may
 * read, for a copy of an old version must come to the mount to be refused. But the size must be exact while the pages
 * serve another descriptor. The ancestors of a writer need the exact size too, because the kernel derives the offset
 * after an append from that size. The version before a killed writer's comes back without a call that could wait. */
uint64_t written_kernel_size(struct written_file *file)
{
    const struct descriptor *descriptor;
    uint64_t needed = 0;
    bool must_be_exact = false;
    DL_FOREACH((file->versions || file->behind ? file->descriptors : NULL), descriptor)
    {
        const struct bookmark *bookmark = descriptor->bookmark;
        const bool is_older = reader_is_older(descriptor);
        must_be_exact |= descriptor->paged && !is_older;
        const bool has_more = bookmark->progress < PROGRESS_PAST_END && !descriptor->has_unconfirmed_fstat;
        if (is_older && has_more && !bookmark->replaced_by)
            needed = number_max(needed, bookmark->size);
    }
    needed = must_be_exact ? 0 : needed;
    if (pending_is_doomed(pending_buffer(file)))
        needed = number_max(needed, data_size(file->committed.data));
    return needed && needed > data_size(generation_newest(file).data) ? needed : 0;
}

uint64_t written_size_to_tell(struct written_file *file)
{
    return number_max(written_kernel_size(file), data_size(generation_newest(file).data));
}

bool written_may_be_oversized(const struct descriptor *descriptor)
{
    return !descriptor->size_fits || written_file_facts(descriptor->file).has_older;
}
