#include "fs/mount/files/file_admission.h"

#include <utlist.h>

#include "fs/mount/files/file_internal.h"
#include "fs/mount/files/handle.h"

/* Tells the process's writers of its commit: what they have begun adds to the commit, and their reads continue from it.
 * The caller holds the lock. */
static void join_commit(const struct file *file, const struct handle *by)
{
    struct handle *other;
    DL_FOREACH2(file->writers, other, staged.writer_next)
    {
        if (other->staged.tgid != by->staged.tgid)
            continue;
        other->staged.joined |= other != by;
        atomic_store(&other->moves_on, true);
    }
}

/* Marks the pending truncations of all handles but `by`, and returns whether there are any. A truncation from an
 * earlier session is lost like any staged write. The caller holds the lock. */
static bool carry_truncations(const struct file *file, const struct handle *by, uint64_t session)
{
    struct handle *other;
    bool any = false;
    DL_FOREACH2(file->staged, other, staged.next)
    {
        other->staged.carried = other != by && other->staged.emptied && other->staged.session == session;
        any |= other->staged.carried;
    }
    return any;
}

/* Takes the carried truncations from their handles if they are `done`, and otherwise leaves them pending. The caller
 * holds the lock. */
static void settle_truncations(const struct file *file, const struct handle *by, bool done)
{
    struct handle *other, *next;
    DL_FOREACH_SAFE2(file->staged, other, next, staged.next)
    {
        if (other->staged.carried && done) {
            staged_clear(&other->staged);
            other->staged.taken_by_other = by && by->staged.tgid != other->staged.tgid;
            staged_set_listed(other, false);
        }
        other->staged.carried = false;
    }
}

bool files_admit(struct mount *mount, fuse_ino_t ino, struct admission *admission)
{
    struct files *files = mount->files;
    const struct handle *by = admission->handle;
    pthread_mutex_lock(&files->lock);
    struct file *file = file_find(files, ino);
    const bool waits = file->exclusive || file->waiting || (!by && file->admitted);
    if (waits) {
        DL_APPEND(file->waiting, admission);
    } else {
        admission->file = file;
        admission->carries = admission->writes && carry_truncations(file, by, atomic_load(&mount->own_session));
        file->admitted++;
        file->exclusive = admission->carries || !by ? admission : NULL;
    }
    if (!waits && by)
        join_commit(file, by);
    pthread_mutex_unlock(&files->lock);
    return !waits;
}

void files_end_admission(struct mount *mount, struct admission *admission, bool done)
{
    struct file *file = admission->file;
    struct admission *waiting = NULL, *each, *next;
    if (!file)
        return;
    pthread_mutex_lock(&mount->files->lock);
    admission->file = NULL;
    file->admitted--;
    if (file->exclusive == admission) {
        file->exclusive = NULL;
        settle_truncations(file, admission->handle, done);
    }
    if (!file->exclusive) {
        waiting = file->waiting;
        file->waiting = NULL;
    }
    pthread_mutex_unlock(&mount->files->lock);
    DL_FOREACH_SAFE(waiting, each, next)
    {
        each->again(each->arg);
    }
}
