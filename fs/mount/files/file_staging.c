/* Chooses the staging handle: the one handle that stages the writes of all joined handles (file.h). */
#include <utlist.h>

#include "fs/mount/files/file_internal.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/processes/process.h"

/* Returns whether the handle writes a version of its own, or the text of a control file. */
static bool is_apart(const struct handle *handle)
{
    return handle->check || handle->staged.anew || handle->staged.taken_by_other;
}

/* Returns whether a writer through `handle` sees what is staged through `other`. */
static bool is_joined(const struct handle *handle, const struct handle *other)
{
    if (handle == other || handle->file->shared)
        return true;
    return handle->tgid && handle->tgid == other->tgid && !is_apart(handle) && !is_apart(other);
}

/* Returns the staging handle with a reference, or NULL. A closed handle qualifies only while it has writes staged or in
 * flight: otherwise its RELEASE would commit the new writes at once. The caller holds the lock. */
static struct handle *find_staging_handle(const struct handle *handle)
{
    struct handle *other;
    DL_FOREACH2(handle->file->writers, other, staged.writer_next)
    {
        bool carries = other->staged.carries && (other->staged.listed || !other->staged.left);
        if (carries && is_joined(handle, other) && handle_try_ref(other))
            return other;
    }
    return NULL;
}

struct handle *files_staging_handle(struct files *files, struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    bool apart = !handle->file->shared && is_apart(handle);
    struct handle *staging = apart ? NULL : find_staging_handle(handle);
    if (!staging) {
        handle->staged.carries = !apart;
        staging = handle_ref(handle);
    }
    handle->staged.lent |= staging != handle;
    pthread_mutex_unlock(&files->lock);
    return staging;
}

bool files_would_lend(struct files *files, fuse_ino_t ino, pid_t tid)
{
    const struct handle *other;
    const pid_t tgid = files_in_flux(files, ino) ? process_of(tid) : 0;
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    bool lends = file && file->shared;
    DL_FOREACH2((file ? file->writers : NULL), other, staged.writer_next)
    {
        lends |= tgid && other->staged.tgid == tgid && (other->staged.listed || !other->staged.left);
    }
    pthread_mutex_unlock(&files->lock);
    return lends;
}

/* A writer that has rewritten the file adds to it once a commit has left the file open. */
bool files_would_carry(struct files *files, fuse_ino_t ino)
{
    const struct handle *other;
    bool carries = false;
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    DL_FOREACH2((file ? file->writers : NULL), other, staged.writer_next)
    {
        carries |= !other->staged.rewrites || handle_is_marked(other, HANDOVER_UNCLOSED);
    }
    pthread_mutex_unlock(&files->lock);
    return carries;
}

void files_end_staging(struct files *files, struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    handle->staged.carries = false;
    pthread_mutex_unlock(&files->lock);
}

void files_fail_lent(struct files *files, const struct handle *staging, int code)
{
    struct handle *other;
    pthread_mutex_lock(&files->lock);
    DL_FOREACH2(staging->file->writers, other, staged.writer_next)
    {
        if (other != staging && other->staged.lent && is_joined(staging, other))
            atomic_store(&other->lent_error, code);
    }
    pthread_mutex_unlock(&files->lock);
}

void files_settle_lent(struct files *files, const struct handle *staging)
{
    struct handle *other;
    pthread_mutex_lock(&files->lock);
    DL_FOREACH2(staging->file->writers, other, staged.writer_next)
    {
        if (other != staging && other->staged.lent && !other->staged.listed && is_joined(staging, other))
            handle_mark(other, HANDOVER_STAGED, false);
    }
    pthread_mutex_unlock(&files->lock);
}

bool files_has_lent(struct files *files, const struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    bool lent = handle->staged.lent || handle->file->shared;
    pthread_mutex_unlock(&files->lock);
    return lent;
}

/* Returns the joined handle that began to stage last. A truncation to zero gives way to what others have committed
 * since, except for a process that truncated by ftruncate(2). The caller holds the lock. */
static struct handle *find_staged(const struct handle *handle, uint64_t session)
{
    struct handle *other, *last = NULL;
    DL_FOREACH2(handle->file->staged, other, staged.next)
    {
        bool own = other->staged.written && !handle->file->shared;
        if ((own || staged_shows(handle->file, &other->staged)) && other->staged.session == session &&
            is_joined(handle, other))
            last = other;
    }
    return last;
}

bool files_view(struct mount *mount, const struct handle *handle, struct data **view)
{
    uint64_t session = atomic_load(&mount->own_session);
    pthread_mutex_lock(&mount->files->lock);
    const struct handle *staged = find_staged(handle, session);
    if (staged)
        *view = data_ref(staged->staged.view);
    pthread_mutex_unlock(&mount->files->lock);
    return staged;
}

struct handle *files_committing(struct mount *mount, const struct handle *handle)
{
    uint64_t session = atomic_load(&mount->own_session);
    pthread_mutex_lock(&mount->files->lock);
    struct handle *staged = find_staged(handle, session);
    if (staged && !handle_try_ref(staged))
        staged = NULL;
    pthread_mutex_unlock(&mount->files->lock);
    return staged;
}

/* --- a file that becomes shared --- */

void files_show(struct files *files, struct handle *handle, struct data *view)
{
    pthread_mutex_lock(&files->lock);
    staged_clear(&handle->staged);
    handle->staged.in_flight = handle->in_flight;
    handle->staged.view = handle->in_flight ? data_ref(view) : NULL;
    staged_set_listed(handle, handle->in_flight);
    pthread_mutex_unlock(&files->lock);
}

void files_share(struct files *files, struct file *file, struct handle *staging)
{
    struct handle *handle;
    pthread_mutex_lock(&files->lock);
    DL_FOREACH2(file->writers, handle, staged.writer_next)
    {
        handle->staged.carries = handle == staging;
    }
    if (staging && staging->staged.listed) { /* This moves it to the end of the list, whose last stage wins. */
        staged_set_listed(staging, false);
        staged_set_listed(staging, true);
    }
    file->shared = true;
    pthread_mutex_unlock(&files->lock);
}

bool files_shows(struct files *files, const struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    bool shows = handle->staged.listed && !handle->staged.carried && staged_shows(handle->file, &handle->staged);
    pthread_mutex_unlock(&files->lock);
    return shows;
}
