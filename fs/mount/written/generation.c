/* Tracks which generation of a file each descriptor reads, and what each version rests on. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"
#include "fs/mount/written/plant.h"

void generation_keep(struct descriptor *descriptor, struct data *data, int64_t mtime_ns)
{
    if (scan_refuses(descriptor, data))
        return;
    data_ref(data);
    data_unref(descriptor->kept);
    descriptor->kept = data;
    descriptor->kept_mtime_ns = mtime_ns;
    descriptor->bookmark->size = (uint32_t)data_size(data);
}

void generation_fall_behind(struct written *written, struct descriptor *descriptor)
{
    assert(!descriptor->behind_prev);
    DL_APPEND2(written->behind, descriptor, behind_prev, behind_next);
    descriptor->file->behind++;
    /* In a queue of sequential names, the holder before may replace the file long after the name was made. */
    const size_t slot = (uint32_t)descriptor->opener % LIMIT_LOCKERS;
    if (written->lockers[slot].namer == descriptor->opener && written->lockers[slot].named_at > descriptor->read_at)
        descriptor->bookmark->progress = PROGRESS_LOCKED;
}

void generation_enter(struct written *written, struct descriptor *descriptor, uint64_t generation)
{
    if (descriptor->behind_prev) {
        DL_DELETE2(written->behind, descriptor, behind_prev, behind_next);
        descriptor->behind_prev = NULL;
        descriptor->file->behind--;
    }
    if (descriptor->generation != generation) {
        descriptor->bookmark->progress = PROGRESS_INSIDE;
        descriptor->scan = SCAN_NONE;
    }
    descriptor->generation = generation;
    descriptor->bookmark->replaced_by = 0;
    descriptor->bookmark->rewrites = descriptor->file->committed.rewrites;
}

/* A descriptor that cannot read, or has nothing to keep, goes on with the committed file. */
void generation_end(struct written *written, struct written_file *file, uint64_t generation, struct data *last,
                    int64_t mtime_ns)
{
    struct descriptor *descriptor;
    DL_FOREACH(file->descriptors, descriptor)
    {
        if (descriptor->generation != generation || descriptor->behind_prev)
            continue;
        if (descriptor->reads && data_size(last) && !WRITTEN_BUG(READER_FOLLOWS)) {
            generation_keep(descriptor, last, mtime_ns);
            generation_fall_behind(written, descriptor);
        } else {
            generation_enter(written, descriptor, file->generation);
            generation_keep(descriptor, NULL, 0);
        }
    }
}

void generation_commit(struct written *written, struct written_file *file, struct committed now, bool replaced)
{
    const struct committed before = file->committed;
    const uint64_t generation = file->generation;
    file->committed = now;
    data_ref(now.data);
    if (replaced) {
        file->generation = ++written->counter;
        generation_end(written, file, generation, before.data, before.mtime_ns);
    }
    data_unref(before.data);
}

void generation_changed_by(struct written *written, struct written_file *file, const struct family *family)
{
    struct descriptor *descriptor;
    DL_FOREACH((file->behind ? file->descriptors : NULL), descriptor)
    {
        for (unsigned i = 0; i < family->count && descriptor->behind_prev; i++) {
            if (descriptor->opener != family->pids[i])
                continue;
            if (i)
                descriptor->bookmark->replaced_by = family->pids[i - 1];
            else
                generation_enter(written, descriptor, file->generation);
        }
    }
}

void generation_rebase(struct written_file *file)
{
    struct data *below = file->committed.data;
    uint64_t generation = file->generation;
    struct pending_version *version;
    DL_FOREACH(file->versions, version)
    {
        const bool whole = pending_is_whole(version);
        if (!whole && version->base != below) {
            if (version->stage.open)
                stage_rebase(&version->stage, below);
            data_unref(version->base);
            version->base = data_ref(below);
        }
        if (!whole)
            version->generation = generation;
        if (version->stage.open && pending_is_sealed(version)) {
            below = version->stage.view;
            generation = version->generation;
        }
    }
}
