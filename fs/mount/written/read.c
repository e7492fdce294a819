/* Decides which content and attributes a process and a descriptor see. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"
#include "proto/base/number.h"

/* What a caller would see if its descriptor moved on now. The data is borrowed. */
struct sight {
    struct data *data;
    uint64_t generation;
    int64_t mtime_ns;
    struct pending_version *open; /* The version that it shows and that is not sealed, or NULL. */
    bool own;                     /* It shows writes of the caller's or the opener's process. */
};

/* Returns whether the version writes over the file from its start, and may not have finished. */
static bool overwrites(const struct pending_version *version)
{
    return pending_is_open(version) && version->stage.count && !version->stage.ranges[0].offset;
}

bool written_has_foreign(const struct written *written, const struct written_file *file, const struct family *family,
                         bool whole)
{
    const struct pending_version *version = file ? file->versions : written->versions;
    for (; version; version = file ? version->next : version->all_next)
        if (version->writer_count && (!whole || pending_is_whole(version) || overwrites(version)) &&
            !pending_is_owned(version, family))
            return true;
    return !file && written->unreported;
}

/* A descriptor belongs to its opener, and also to a caller that has inherited it. */
static bool is_own_write(const struct pending_version *version, const struct descriptor *descriptor,
                         const struct family *family)
{
    if (!descriptor)
        return false;
    const struct family opener = {descriptor->opener != 0, {descriptor->opener}};
    const struct family caller = {family->count != 0, {family->pids[0]}};
    return pending_has_writer(version, descriptor) || pending_is_owned(version, &opener) ||
           pending_is_owned(version, &caller);
}

/* Returns how close a version is to the caller: 0 if it is hidden. Of rival versions the caller sees the closest. */
static int closeness(const struct pending_version *version, const struct descriptor *descriptor,
                     const struct family *family)
{
    if (version->state == PENDING_DORMANT)
        return 0;
    if (descriptor && pending_has_writer(version, descriptor))
        return 3;
    return is_own_write(version, descriptor, family) || pending_is_owned(version, family) ? 2
                                                                                          : pending_is_public(version);
}

static struct pending_version *closest_open(const struct written_file *file, const struct descriptor *descriptor,
                                            const struct family *family)
{
    struct pending_version *version, *closest = NULL;
    int most = 1;
    DL_FOREACH(file->versions, version)
    {
        const int its = pending_is_open(version) ? closeness(version, descriptor, family) : 0;
        closest = its >= most ? version : closest;
        most = its > most ? its : most;
    }
    return closest;
}

static bool is_shown(const struct pending_version *version, const struct sight *sight,
                     const struct descriptor *descriptor, const struct family *family)
{
    return version == sight->open || (pending_is_sealed(version) && closeness(version, descriptor, family));
}

/* The descriptor may be NULL. */
static struct sight look(struct written_file *file, const struct descriptor *descriptor, const struct family *family)
{
    struct sight sight = {file->committed.data, file->generation, file->committed.mtime_ns,
                          closest_open(file, descriptor, family), false};
    const struct pending_version *version;
    generation_rebase(file);
    DL_FOREACH(file->versions, version)
    {
        if (!version->stage.open || !is_shown(version, &sight, descriptor, family))
            continue;
        sight.data = version->stage.view;
        sight.own = is_own_write(version, descriptor, family) || (sight.own && sight.generation == version->generation);
        sight.generation = version->generation;
        sight.mtime_ns = version->mtime_ns;
    }
    sight.own |= descriptor && family_has(family, descriptor->bookmark->replaced_by);
    return sight;
}

/* --- descriptors --- */

static void enter_sight(struct written *written, struct descriptor *descriptor, const struct sight *sight)
{
    generation_enter(written, descriptor, sight->generation);
    generation_keep(descriptor, sight->data, sight->mtime_ns);
}

void written_move_on(struct written *written, struct descriptor *descriptor, const struct family *family)
{
    const struct sight sight = look(descriptor->file, descriptor, family);
    descriptor->scan = SCAN_NONE;
    enter_sight(written, descriptor, &sight);
}

/* Returns whether the descriptor stays with another generation than that of the sight. It then has that generation's
 * newest content as `kept`. */
static bool stays(struct descriptor *descriptor, const struct sight *sight)
{
    const struct written_file *file = descriptor->file;
    if (sight->own || !descriptor->reads || descriptor->generation == sight->generation)
        return false;
    if (descriptor->generation == file->generation)
        generation_keep(descriptor, file->committed.data, file->committed.mtime_ns);
    return descriptor->bookmark->size > 0;
}

static bool moves_on_at(const struct descriptor *descriptor, uint64_t offset)
{
    const struct bookmark *bookmark = descriptor->bookmark;
    if (!offset)
        return bookmark->has_read_start || bookmark->progress >= PROGRESS_TOLD;
    if (bookmark->progress == PROGRESS_LOCKED)
        return !scan_continues(descriptor, offset);
    return bookmark->progress >= PROGRESS_PAST_END && offset >= bookmark->size;
}

static void note_read(struct descriptor *descriptor, uint64_t offset, size_t len)
{
    struct bookmark *bookmark = descriptor->bookmark;
    descriptor->read_from = offset;
    descriptor->read_to = number_min(offset + len, bookmark->size);
    descriptor->scan = offset >= bookmark->size ? SCAN_NONE : offset ? descriptor->scan : SCAN_FOLLOWS;
    bookmark->has_read_start |= !offset;
    bookmark->progress = offset >= bookmark->size         ? PROGRESS_PAST_END
                         : offset + len >= bookmark->size ? PROGRESS_AT_END
                                                          : PROGRESS_INSIDE;
}

static bool is_being_overwritten(const struct sight *sight, const struct descriptor *descriptor,
                                 const struct family *family)
{
    const struct pending_version *version = sight->open;
    if (!version || pending_is_whole(version) || version->mapped || version->file->committed.state != FILE_NAMED)
        return false;
    return overwrites(version) && data_size(version->base) && closeness(version, descriptor, family) == 1;
}

int written_read(struct written *written, struct descriptor *descriptor, const struct family *family, uint64_t offset,
                 size_t len, struct data **data)
{
    struct sight sight = look(descriptor->file, descriptor, family);
    if (sight.own)
        descriptor->scan = SCAN_NONE;
    if (scan_includes(written, descriptor, offset) && is_being_overwritten(&sight, descriptor, family))
        sight.data = sight.open->base;
    if (!stays(descriptor, &sight) || moves_on_at(descriptor, offset))
        enter_sight(written, descriptor, &sight);
    if (!descriptor->generation && offset < descriptor->bookmark->size)
        return ERR_SESSION_EXPIRED;
    note_read(descriptor, offset, len);
    descriptor->read_at = written->counter;
    *data = data_ref(descriptor->kept);
    return ERR_OK;
}

/* A whole version becomes public once its writer's pages show it. So does one that was sized but not filled, as
 * programs do before mmap(2), and one whose file a writer maps: that writer's pages will join the version. */
static void expose(struct written_file *file, const struct descriptor *descriptor, const struct family *family)
{
    struct pending_version *version;
    DL_FOREACH(file->versions, version)
    {
        if (version->state == PENDING_DORMANT || !pending_is_whole(version))
            continue;
        version->mapped |= descriptor->writes || closeness(version, descriptor, family) > 1 ||
                           version->stage.bytes < data_size(version->stage.view);
    }
}

int written_fill(struct written *written, struct descriptor *descriptor, const struct family *family,
                 struct data **data)
{
    descriptor->paged = true;
    descriptor->scan = SCAN_NONE;
    if (!descriptor->behind_prev || descriptor->writes)
        expose(descriptor->file, descriptor, family);
    const struct sight sight = look(descriptor->file, descriptor, family);
    if (stays(descriptor, &sight) && descriptor->bookmark->progress < PROGRESS_TOLD)
        return ERR_SESSION_EXPIRED;
    enter_sight(written, descriptor, &sight);
    descriptor->read_at = written->counter;
    *data = data_ref(sight.data);
    return ERR_OK;
}

/* --- attributes --- */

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

bool written_stat(struct written_file *file, const struct family *family, struct node_stat *stat)
{
    const struct sight sight = look(file, NULL, family);
    const struct pending_version *version;
    bool differs = file->committed.state == FILE_REMOVED || file->committed.state == FILE_LOST;
    DL_FOREACH(file->versions, version)
    {
        if (!version->writer_count || !is_shown(version, &sight, NULL, family))
            continue;
        show_version(version, stat);
        differs = true;
    }
    if (differs)
        stat->size = data_size(sight.data);
    return differs;
}

bool written_is_older(struct descriptor *descriptor, const struct family *family)
{
    const struct sight sight = look(descriptor->file, descriptor, family);
    return stays(descriptor, &sight);
}

/* A descriptor that has read all of its generation is a follower or a poller, and must learn of the next one. */
void written_fstat(struct descriptor *descriptor, uint64_t position, struct node_stat *stat)
{
    struct bookmark *bookmark = descriptor->bookmark;
    const bool has_gone_back = position && position < bookmark->size;
    if (bookmark->progress == PROGRESS_LOCKED && !has_gone_back)
        return;
    if (position >= bookmark->size || (bookmark->progress != PROGRESS_INSIDE && !has_gone_back)) {
        bookmark->progress = PROGRESS_TOLD;
        return;
    }
    stat->size = bookmark->size;
    stat->mtime_ns = descriptor->kept_mtime_ns ? descriptor->kept_mtime_ns : stat->mtime_ns;
}

uint64_t written_end(struct descriptor *descriptor, const struct family *family)
{
    const struct sight sight = look(descriptor->file, descriptor, family);
    struct node_stat stat = {.size = data_size(sight.data)};
    if (stays(descriptor, &sight))
        written_fstat(descriptor, 0, &stat);
    return stat.size;
}

/* Returns whether a descendant of the descriptor's opener is replacing the file, or has replaced it. */
static bool is_replaced_by_child(const struct descriptor *descriptor)
{
    const struct pending_version *version;
    DL_FOREACH(descriptor->file->versions, version)
    {
        if (version->state != PENDING_DORMANT && pending_is_whole(version) &&
            family_has(&version->family, descriptor->opener))
            return true;
    }
    return descriptor->bookmark->replaced_by;
}

/* The kernel ends a copy at its own size without asking. So that size must reach as far as any open descriptor may
 * read, for a copy through a descriptor that is behind must come to the mount to be refused. But the size must be exact
 * while the pages serve a descriptor that is not behind. If that descriptor sees a hidden version, the size of a caller
 * who does not see the version is not the exact one. The ancestors of a writer need the exact size too, because the
 * kernel derives the offset after an append from that size. */
uint64_t written_kernel_size(struct written_file *file, uint64_t size)
{
    const struct descriptor *descriptor;
    const struct pending_version *version;
    uint64_t needed = 0;
    bool is_hidden = false;
    DL_FOREACH(file->versions, version)
    {
        if (version->state == PENDING_DORMANT || pending_is_public(version))
            continue;
        needed = number_max(needed, data_size(version->stage.view));
        is_hidden = true;
    }
    DL_FOREACH((is_hidden || file->behind ? file->descriptors : NULL), descriptor)
    {
        const bool reads_on = descriptor->reads && descriptor->bookmark->progress < PROGRESS_PAST_END;
        const struct sight sight = look(file, descriptor, &(struct family){0});
        const bool sees_other_size = is_hidden && sight.own && data_size(sight.data) != size;
        if (descriptor->paged && !descriptor->behind_prev && !sees_other_size)
            return size;
        if (reads_on && !is_replaced_by_child(descriptor) && !sight.own)
            needed = number_max(needed, descriptor->bookmark->size);
    }
    return is_hidden ? needed : number_max(needed, size);
}

/* --- moving on --- */

void written_locked(struct written *written, const struct family *family, bool certain)
{
    struct descriptor *descriptor, *next;
    for (unsigned i = 0; !i || i < family->count; i++) {
        const int32_t pid = family->count ? family->pids[i] : 0;
        const size_t slot = (uint32_t)pid % LIMIT_LOCKERS;
        written->lockers[slot].at = ++written->counter;
        if (certain)
            continue;
        written->lockers[slot].namer = pid;
        written->lockers[slot].named_at = written->counter;
    }
    DL_FOREACH_SAFE2(written->behind, descriptor, next, behind_next)
    {
        if (certain && family->count && descriptor->opener == family->pids[0])
            written_move_on(written, descriptor, family);
        else if (family->count ? family_has(family, descriptor->opener) : !descriptor->opener)
            descriptor->bookmark->progress = PROGRESS_LOCKED;
    }
}

void written_truncated(struct written *written, struct written_file *file, const struct family *family)
{
    scans_end(file, NULL, family);
    generation_changed_by(written, file, family);
}
