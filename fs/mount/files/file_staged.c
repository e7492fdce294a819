/* Tracks what each handle has staged, and decides which version of a file a thread sees. */
#include <utlist.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/files/file_internal.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/processes/process.h"

void staged_clear(struct staged *staged)
{
    data_unref(staged->view);
    data_unref(staged->over);
    staged->view = staged->over = NULL;
    staged->emptied = staged->carried = staged->in_flight = false;
}

void staged_set_listed(struct handle *handle, bool listed)
{
    struct staged *staged = &handle->staged;
    if (listed && !staged->listed) {
        DL_APPEND2(handle->file->staged, handle, staged.prev, staged.next);
        staged->began = ++handle->file->begun;
    }
    if (!listed && staged->listed)
        DL_DELETE2(handle->file->staged, handle, staged.prev, staged.next);
    staged->listed = listed;
}

void files_stage(struct files *files, struct handle *handle)
{
    const struct stage *stage = &handle->stage;
    struct staged *staged = &handle->staged;
    pthread_mutex_lock(&files->lock);
    bool emptied = stage->truncated && !data_size(stage->view);
    struct data *over = emptied ? data_ref(staged->emptied ? staged->over : handle->file->last) : NULL;
    staged_clear(staged);
    staged->keeps_mtime = false; /* A write sets the modification time again. */
    staged->view = data_ref(stage->view);
    staged->emptied = emptied;
    staged->replaces = stage->truncated && !stage->low && !handle->sized;
    staged->over = over;
    staged->anew = handle->anew;
    staged->written = handle->written;
    staged->writer = handle->writer;
    staged->session = handle->session;
    staged->clears_set_id = handle->by_user && handle->written;
    staged_set_listed(handle, stage->open);
    pthread_mutex_unlock(&files->lock);
}

/* From now on no other commit can take over the handle's truncation to zero, and none can hide it. */
void files_commit(struct files *files, struct handle *handle)
{
    struct staged *staged = &handle->staged;
    pthread_mutex_lock(&files->lock);
    data_unref(staged->over);
    staged->over = NULL;
    staged->emptied = staged->anew = staged->taken_by_other = false;
    staged->in_flight = staged->listed;
    if (staged->listed) {
        data_unref(staged->view);
        staged->view = data_ref(handle->version);
    }
    pthread_mutex_unlock(&files->lock);
}

void files_end_commit(struct files *files, struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    if (handle->staged.in_flight) {
        handle->staged.keeps_mtime = false;
        staged_clear(&handle->staged);
        staged_set_listed(handle, false);
    }
    pthread_mutex_unlock(&files->lock);
}

/* Selects staged writes: those of process `tgid`, and those of a handle that thread `tid` wrote to last. If both are 0,
 * it selects all. */
struct by {
    pid_t tgid, tid;
    uint64_t session; /* The mount's current session. Writes that were staged under another one are lost. */
};

static bool staged_by(const struct handle *handle, struct by by)
{
    const struct staged *staged = &handle->staged;
    if (staged->session != by.session)
        return false;
    return (!by.tgid && !by.tid) || (by.tgid && staged->tgid == by.tgid) || (by.tid && staged->writer == by.tid);
}

/* Returns whether all processes on this host see what is staged. A writer that changes the size of an existing file in
 * place, or sizes it to map it, shares it as on any filesystem: if others were told another size, the kernel would cut
 * the pages to that size. */
static bool is_shared(const struct file *file)
{
    const struct handle *handle;
    if (file->shared)
        return true;
    DL_FOREACH2(file->staged, handle, staged.next)
    {
        if (!handle->staged.replaces && data_size(handle->staged.view) != data_size(file->last))
            return true;
    }
    return false;
}

bool staged_shows(const struct file *file, const struct staged *staged)
{
    return !staged->emptied || (staged->over == file->last && data_size(file->last));
}

/* Returns the handle that matches `by` and was the last to begin a visible stage, or NULL. */
static struct handle *last_staged(const struct file *file, struct by by)
{
    struct handle *handle, *last = NULL;
    DL_FOREACH2(file->staged, handle, staged.next)
    {
        if (staged_shows(file, &handle->staged) && staged_by(handle, by))
            last = handle;
    }
    return last;
}

bool files_taken(struct files *files, const struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    bool taken = !handle->staged.listed;
    pthread_mutex_unlock(&files->lock);
    return taken;
}

bool files_joined(struct files *files, const struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    bool joined = handle->staged.joined;
    pthread_mutex_unlock(&files->lock);
    return joined;
}

bool files_in_flux(struct files *files, fuse_ino_t ino)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    bool flux = file && file->writers;
    pthread_mutex_unlock(&files->lock);
    return flux;
}

bool files_has_written(struct files *files, fuse_ino_t ino)
{
    const struct handle *handle;
    bool written = false;
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    DL_FOREACH2((file ? file->staged : NULL), handle, staged.next)
    {
        written |= handle->staged.written && staged_shows(file, &handle->staged);
    }
    pthread_mutex_unlock(&files->lock);
    return written;
}

/* Fills *looked if the writers that `by` selects see more than the committed file. The caller holds the lock. */
static bool look_at_file(struct file *file, struct by by, bool unborn, struct looked *looked)
{
    const struct handle *handle = file ? last_staged(file, by) : NULL;
    if (file && !handle && (unborn || file->removed || is_shared(file)))
        handle = last_staged(file, (struct by){.session = by.session});
    if (handle)
        *looked = (struct looked){data_ref(handle->staged.view), handle->staged.clears_set_id};
    else if (file && file->removed)
        *looked = (struct looked){.view = data_ref(file->last)};
    return handle || (file && file->removed);
}

enum { ANCESTORS = 8 }; /* how many generations staged_for searches */

/* Returns whether the thread's process or an ancestor has staged writes to the file. *by then selects those writes. */
static bool staged_for(struct mount *mount, fuse_ino_t ino, pid_t tid, struct by *by)
{
    struct files *files = mount->files;
    struct process process;
    bool found = false;
    *by = (struct by){process_of(tid), tid, atomic_load(&mount->own_session)};
    for (int i = 0; !found && i < ANCESTORS && (by->tgid || by->tid); i++) {
        pthread_mutex_lock(&files->lock);
        const struct file *file = file_find(files, ino);
        found = file && last_staged(file, *by);
        pthread_mutex_unlock(&files->lock);
        if (!found)
            *by = (struct by){process_read(by->tgid, &process) ? process.parent : 0, 0, by->session};
    }
    return found;
}

bool files_look(struct mount *mount, fuse_ino_t ino, pid_t tid, struct looked *looked)
{
    struct files *files = mount->files;
    struct node_stat stat;
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    bool may = file && (file->staged || file->removed);
    pthread_mutex_unlock(&files->lock);
    if (!may)
        return false;
    bool unborn = mount_stat(mount, znode_of(mount, ino), &stat) == ERR_OK && stat.unborn_of;
    struct by by;
    /* This reads /proc, so it is done only for files that are being written. */
    bool own = staged_for(mount, ino, tid, &by);
    if (!own)
        by = (struct by){.tid = -1, .session = by.session}; /* This selects no writer. */
    pthread_mutex_lock(&files->lock);
    bool differs = look_at_file(file_find(files, ino), by, unborn, looked);
    pthread_mutex_unlock(&files->lock);
    return differs;
}

/* Returns whether a handle is rewriting the file from nothing. The caller holds the lock. */
static bool is_replaced(const struct file *file)
{
    const struct handle *handle;
    DL_FOREACH2(file->staged, handle, staged.next)
    {
        if (handle->staged.replaces)
            return true;
    }
    return false;
}

/* Pages filled through a read-write descriptor belong to a mapping, most likely a writable one. A request with thread
 * ID 0 cannot be told from the writer's. */
bool files_begins_sharing(struct mount *mount, const struct handle *handle, pid_t tid)
{
    struct files *files = mount->files;
    const struct file *file = handle->file;
    struct by by;
    pthread_mutex_lock(&files->lock);
    bool shared = file->shared, staged = file->staged;
    bool all = staged && (!tid || is_shared(file));
    bool mapped = staged && handle->writable && !is_replaced(file);
    pthread_mutex_unlock(&files->lock);
    return !shared && (all || mapped || (staged && staged_for(mount, file->ino, tid, &by)));
}

static bool is_cut_by(struct files *files, const struct handle *handle, struct by by)
{
    pthread_mutex_lock(&files->lock);
    if (handle->file->shared)
        by = (struct by){.session = by.session};
    const bool cut = handle->staged.listed && !handle->staged.carried && staged_by(handle, by);
    pthread_mutex_unlock(&files->lock);
    return cut;
}

struct handle *files_next_staged(struct mount *mount, fuse_ino_t ino, pid_t tid, uint64_t fh)
{
    const struct by by = {process_of(tid), tid, atomic_load(&mount->own_session)};
    struct handle *writer;
    while ((writer = files_next_writer(mount->files, ino, fh)) && !is_cut_by(mount->files, writer, by)) {
        fh = writer->fh;
        handle_unref(writer);
    }
    return writer;
}

void files_set_mtime(struct files *files, fuse_ino_t ino, const int64_t *mtime_ns)
{
    struct handle *handle;
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    DL_FOREACH2((file ? file->staged : NULL), handle, staged.next)
    {
        handle->staged.keeps_mtime = mtime_ns;
        handle->staged.mtime_ns = mtime_ns ? *mtime_ns : 0;
    }
    pthread_mutex_unlock(&files->lock);
}

void files_keep_mtime(struct files *files, struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    handle->staged.keeps_mtime = true;
    pthread_mutex_unlock(&files->lock);
}

bool files_staged_mtime(struct files *files, const struct handle *handle, int64_t *mtime_ns)
{
    pthread_mutex_lock(&files->lock);
    bool keeps = handle->staged.keeps_mtime;
    *mtime_ns = handle->staged.mtime_ns;
    pthread_mutex_unlock(&files->lock);
    return keeps;
}
