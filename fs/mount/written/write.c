/* The inputs that change a file's content or attributes, and those that tell what has become of a writer. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/written/pending.h"
#include "fs/mount/written/plant.h"

/* --- choosing the version --- */

struct pending_version *written_own_version(const struct written_file *file, const struct family *family)
{
    struct pending_version *version, *own = NULL;
    DL_FOREACH(file->versions, version)
    {
        if (pending_is_open(version) && pending_is_owned(version, family))
            own = version;
    }
    return own;
}

static struct pending_version *last_open(const struct written_file *file)
{
    struct pending_version *version, *last = NULL;
    DL_FOREACH(file->versions, version)
    {
        if (pending_is_open(version))
            last = version;
    }
    return last;
}

/* Returns the version that a change in place joins, or NULL. All changes of a host thus have their real order. */
static struct pending_version *version_to_join(const struct descriptor *descriptor, const struct family *family)
{
    struct pending_version *version = pending_of(descriptor);
    if (version || WRITTEN_BUG(OWNED_BY_DESCRIPTOR))
        return version;
    version = written_own_version(descriptor->file, family);
    return version ? version : last_open(descriptor->file);
}

/* Returns the version that a truncation to zero joins, or NULL. Another family's whole version stays apart. Its changes
 * in place came first, and must survive if this writer is killed, so they are committed. */
static struct pending_version *version_to_empty(struct written *written, const struct descriptor *descriptor,
                                                const struct family *family)
{
    struct pending_version *version = version_to_join(descriptor, family);
    if (!version || pending_has_writer(version, descriptor) || pending_is_owned(version, family) || version->mapped)
        return version;
    if (!pending_is_whole(version) && version->written_ms)
        pending_seal(written, version);
    return NULL;
}

uint64_t written_size(struct descriptor *descriptor, const struct family *family)
{
    const struct pending_version *joined = version_to_join(descriptor, family), *version;
    const struct data *data = descriptor->file->committed.data;
    generation_rebase(descriptor->file);
    DL_FOREACH(descriptor->file->versions, version)
    {
        if (version->stage.open && (version == joined || pending_is_sealed(version)))
            data = version->stage.view;
    }
    return data_size(data);
}

/* --- content --- */

static void note_writer(struct descriptor *descriptor, const struct actor *actor)
{
    descriptor->writer = actor->family.count ? actor->family.pids[0] : descriptor->writer ? descriptor->writer : -1;
    scans_end(descriptor->file, descriptor, &actor->family);
}

/* Records a change of the content, which sets the modification time again. */
static void note_change(struct written *written, struct pending_version *version, const struct actor *actor)
{
    version->author = actor->author.pid ? actor->author : version->author;
    version->mtime_ns = version->ctime_ns = actor->wall_ns;
    version->attr.mask &= ~(uint32_t)ATTR_MTIME;
    version->clears_set_id |= actor->is_user;
    version->changed = ++written->counter;
}

/* The interval counts from the first write, and not from the open. */
static void note_written(struct written *written, struct pending_version *version, const struct actor *actor)
{
    note_change(written, version, actor);
    if (version->state != PENDING_WRITTEN) {
        version->state = PENDING_WRITTEN;
        version->written_ms = actor->now_ms;
        timer_set(written, &version->timer, actor->now_ms);
        pending_mark(version);
    }
}

/* Ends the truncations of the family's other descriptors that a later version has overtaken. If such a truncation took
 * effect after all, it would undo the change that the family makes now. */
static void end_overtaken(struct written *written, const struct descriptor *descriptor, const struct family *family)
{
    struct pending_version *version, *next;
    DL_FOREACH_SAFE(descriptor->file->versions, version, next)
    {
        if (version->state == PENDING_DORMANT && !version->written_ms && !pending_has_writer(version, descriptor) &&
            pending_is_owned(version, family))
            pending_end(written, version, ERR_OK);
    }
}

/* Returns the version, or a new one if it is NULL, with the descriptor as a writer and with a current base. */
static struct pending_version *join_version(struct written *written, struct pending_version *version,
                                            struct descriptor *descriptor, const struct actor *actor)
{
    assert(descriptor->writes && !descriptor->error);
    end_overtaken(written, descriptor, &actor->family);
    if (!version)
        version = pending_new(written, descriptor->file, actor);
    if (version->state == PENDING_DORMANT)
        version->session = written->session;
    pending_join(version, descriptor);
    generation_rebase(descriptor->file);
    return version;
}

int written_write(struct written *written, struct descriptor *descriptor, const struct actor *actor, uint64_t offset,
                  struct bytes bytes)
{
    if (offset > LIMIT_FILE_BYTES || bytes.len > LIMIT_FILE_BYTES - offset)
        return ERR_TOO_BIG;
    if (!bytes.len)
        return ERR_OK;
    struct pending_version *version =
        join_version(written, version_to_join(descriptor, &actor->family), descriptor, actor);
    written->bytes -= version->stage.bytes;
    const int code = stage_write(&version->stage, version->base, offset, bytes.at, bytes.len);
    assert(code == ERR_OK);
    written->bytes += version->stage.bytes;
    note_writer(descriptor, actor);
    descriptor->bookmark->dirty = true;
    note_written(written, version, actor);
    return ERR_OK;
}

static struct pending_version *cut_version(struct written *written, struct descriptor *descriptor,
                                           const struct actor *actor, uint64_t size)
{
    struct pending_version *version =
        size ? version_to_join(descriptor, &actor->family) : version_to_empty(written, descriptor, &actor->family);
    version = join_version(written, version, descriptor, actor);
    if (!size) {
        if (pending_is_whole(version))
            generation_end(written, version->file, version->generation, version->stage.view, version->mtime_ns);
        version->generation = ++written->counter;
        version->family = actor->family;
    }
    written->bytes -= version->stage.bytes;
    const int code = stage_truncate(&version->stage, version->base, size);
    assert(code == ERR_OK);
    written->bytes += version->stage.bytes;
    return version;
}

int written_resize(struct written *written, struct descriptor *descriptor, const struct actor *actor, uint64_t size)
{
    if (size > LIMIT_FILE_BYTES)
        return ERR_TOO_BIG;
    note_writer(descriptor, actor);
    descriptor->bookmark->dirty = true;
    note_written(written, cut_version(written, descriptor, actor, size), actor);
    return ERR_OK;
}

/* A version that had data begins its interval again with the next write. */
void written_empty(struct written *written, struct descriptor *descriptor, const struct actor *actor)
{
    scans_end(descriptor->file, descriptor, &actor->family);
    struct pending_version *version = cut_version(written, descriptor, actor, 0);
    const bool unborn = version->file->committed.state == FILE_UNBORN;
    if (version->changed || !descriptor->bookmark->creates)
        note_change(written, version, actor);
    version->state = PENDING_EMPTY;
    version->written_ms = 0;
    if (!unborn)
        timer_cancel(written, &version->timer);
    else if (!version->timer.due_ms)
        timer_set(written, &version->timer, actor->now_ms);
    pending_mark(version);
}

/* The appender does not become a writer of the version. If the commit fails, the append fails, and the appender has
 * lost nothing that an earlier call has confirmed. */
void written_append(struct written *written, struct descriptor *descriptor, const struct actor *actor,
                    struct waiter *waiter)
{
    assert(descriptor->writes && !descriptor->error && waiter->append.len);
    if (WRITTEN_BUG(APPEND_ANNOUNCES))
        written_announce(written, &(struct announcement){.doomed = descriptor->file, .unheard = true}, actor, NULL);
    struct pending_version *version = pending_of(descriptor);
    if (version && version->state == PENDING_DORMANT && !version->written_ms)
        pending_end(written, version, ERR_OK);
    else if (version && version->state == PENDING_DORMANT)
        note_written(written, version, actor);
    end_overtaken(written, descriptor, &actor->family);
    version = version_to_join(descriptor, &actor->family);
    if (!version)
        version = pending_new(written, descriptor->file, actor);
    note_writer(descriptor, actor);
    note_change(written, version, actor);
    pending_mark(version);
    version->subject = descriptor;
    version->sponsor = waiter;
    descriptor->bookmark->keeps_writes = true;
    pending_seal(written, version);
    pending_await(version, waiter);
}

void written_refused(struct written *written, struct descriptor *descriptor, int code)
{
    struct pending_version *version = pending_of(descriptor);
    if (!version || !(pending_is_whole(version) || version->file->committed.state == FILE_UNBORN))
        return;
    pending_fail(written, version, code);
    (void)written_report(written, descriptor);
}

/* --- attributes --- */

static void merge_attr(struct op_set_attr *attr, const struct op_set_attr *set, uint32_t mask)
{
    attr->mask |= mask;
    attr->mode = mask & ATTR_MODE ? set->mode : attr->mode;
    attr->uid = mask & ATTR_UID ? set->uid : attr->uid;
    attr->gid = mask & ATTR_GID ? set->gid : attr->gid;
    attr->atime_ns = mask & ATTR_ATIME ? set->atime_ns : attr->atime_ns;
    attr->mtime_ns = mask & ATTR_MTIME ? set->mtime_ns : attr->mtime_ns;
}

void written_set_attr(struct pending_version *version, const struct actor *actor, const struct op_set_attr *set)
{
    const struct op_set_attr now = {.atime_ns = actor->wall_ns, .mtime_ns = actor->wall_ns};
    assert(pending_is_open(version));
    merge_attr(&version->attr, set, set->mask & ~(uint32_t)(ATTR_ATIME_NOW | ATTR_MTIME_NOW));
    merge_attr(&version->attr, &now,
               (set->mask & ATTR_ATIME_NOW ? ATTR_ATIME : 0u) | (set->mask & ATTR_MTIME_NOW ? ATTR_MTIME : 0u));
    if (set->mask & ATTR_MODE)
        version->clears_set_id = false;
    version->ctime_ns = actor->wall_ns;
    pending_mark(version);
}

void written_attr_sent(struct written_file *file, const struct actor *actor, const struct op_set_attr *set)
{
    struct pending_version *version;
    DL_FOREACH(file->versions, version)
    {
        version->attr.mask &= ~set->mask;
        pending_mark(version);
        version->ctime_ns = actor->wall_ns;
        if (set->mask & ATTR_MODE)
            version->clears_set_id = false;
    }
}

/* --- writers that end --- */

/* A process that has inherited the descriptor may go on writing, and then needs the beginning of the version. A
 * DORMANT version also keeps the descriptor from publishing a new file whose creator's RELEASE comes first. */
bool written_killed(struct written *written, struct descriptor *descriptor)
{
    struct pending_version *version = pending_of(descriptor);
    if (!version && descriptor->file->committed.state == FILE_UNBORN && !descriptor->error &&
        !descriptor->bookmark->keeps_writes) {
        version = pending_new(written, descriptor->file, &(struct actor){0});
        pending_join(version, descriptor);
    }
    if (version && pending_dies_with(version, descriptor->opener))
        pending_suspend(written, version);
    return version ? version->state == PENDING_DORMANT : !descriptor->bookmark->keeps_writes;
}

void written_is_log(struct written *written, struct descriptor *descriptor, uint64_t now_ms)
{
    struct pending_version *version = pending_of(descriptor);
    descriptor->bookmark->keeps_writes = true;
    if (!version || version->state != PENDING_DORMANT)
        return;
    version->state = version->written_ms ? PENDING_WRITTEN : PENDING_EMPTY;
    timer_set(written, &version->timer, now_ms);
}

int written_report(struct written *written, struct descriptor *descriptor)
{
    if (descriptor->unreported_prev) {
        DL_DELETE2(written->unreported, descriptor, unreported_prev, unreported_next);
        descriptor->unreported_prev = NULL;
    }
    return descriptor->error;
}

void written_recovered(struct written *written, struct descriptor *descriptor)
{
    (void)written_report(written, descriptor);
    descriptor->error = ERR_OK;
    descriptor->bookmark->dirty = pending_is_dirty(descriptor);
}
