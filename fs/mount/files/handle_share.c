/* Routes the writes of joined handles to their staging handle, and merges what they had staged separately. */
#include <stdlib.h>

#include "fs/mount/files/handle.h"
#include "proto/base/memory.h"

/* Unlocks and releases `held`, then locks `next`, so that two handles are never locked at once. The caller has a
 * reference to each. */
static void lock_instead(struct handle *held, struct handle *next)
{
    pthread_mutex_unlock(&held->lock);
    handle_unref(held);
    handle_relock(next);
}

static bool is_broken(const struct handle *handle)
{
    return handle->error || handle_lost(handle);
}

/* Another thread may choose a different staging handle before we have locked this one, so the loop asks again. */
struct handle *handle_sharing(struct handle *handle)
{
    struct handle *held = handle, *staging;
    if (!handle->file || is_broken(handle))
        return handle;
    handle_ref(handle); /* This keeps it alive while another handle is locked. */
    while ((staging = files_staging_handle(handle->mount->files, handle)) != held) {
        lock_instead(held, staging);
        held = staging;
        if (held != handle && is_broken(held))
            files_end_staging(handle->mount->files, held);
    }
    handle_unref(staging);
    held->mixed |= held->tgid != handle->tgid;
    if (held != handle) {
        handle_mark(handle, HANDOVER_STAGED, true);
        handle_mark(handle, HANDOVER_UNCLOSED, true);
    }
    handle_unref(handle);
    return held;
}

struct handle *handle_committing(struct handle *handle)
{
    struct handle *other = NULL;
    if (handle->file && !handle->stage.open && !handle->error)
        other = files_committing(handle->mount, handle);
    if (!other)
        return handle;
    if (other == handle)
        handle_unref(other);
    else
        lock_instead(handle, other);
    return other;
}

/* --- a file that becomes shared --- */

/* A file's writers, in the order in which they began to stage. */
struct writers {
    struct handle **list; /* Each is locked, with a reference. */
    size_t count;
};

static int compare_began(const void *a, const void *b)
{
    const struct handle *one = *(struct handle *const *)a, *other = *(struct handle *const *)b;
    return (one->staged.began > other->staged.began) - (one->staged.began < other->staged.began);
}

static pthread_mutex_t one_locks_all = PTHREAD_MUTEX_INITIALIZER;

/* Locks all writers. This cannot deadlock: no other code holds one handle while it waits for another, and only one
 * thread at a time runs this. */
static struct writers lock_writers(struct mount *mount, fuse_ino_t ino)
{
    struct writers writers = {0};
    struct handle *writer;
    pthread_mutex_lock(&one_locks_all);
    for (uint64_t fh = 0; (writer = files_next_writer(mount->files, ino, fh)); fh = writer->fh) {
        writers.list = mem_grow(writers.list, (writers.count + 1) * sizeof(struct handle *));
        handle_relock(writer);
        writers.list[writers.count++] = writer;
    }
    if (writers.count)
        qsort(writers.list, writers.count, sizeof(struct handle *), compare_began);
    return writers;
}

static void unlock_writers(struct writers *writers)
{
    for (size_t i = 0; i < writers->count; i++)
        handle_unlock(writers->list[i]);
    free(writers->list);
    pthread_mutex_unlock(&one_locks_all);
}

/* Returns whether the handle's stage can be merged. A mere truncation that others have committed over goes with the
 * next commit instead. */
static bool is_joinable(const struct handle *handle)
{
    return handle->stage.open && !handle->error && files_shows(handle->mount->files, handle);
}

/* Returns the last writer with a stage that can be merged, else the last with a commit in flight, else NULL. */
static struct handle *choose_staging_handle(const struct writers *writers)
{
    struct handle *staged = NULL, *in_flight = NULL;
    for (size_t i = 0; i < writers->count; i++) {
        if (is_joinable(writers->list[i]))
            staged = writers->list[i];
        if (writers->list[i]->in_flight)
            in_flight = writers->list[i];
    }
    return staged ? staged : in_flight;
}

/* Returns the file with all commits in flight applied, and then all stages (a reference for the caller). */
static struct data *view_all(const struct writers *writers, struct handle *staging)
{
    struct data *view = handle_current(staging);
    for (size_t i = 0; i < writers->count; i++)
        if (writers->list[i]->in_flight)
            stage_apply(&writers->list[i]->sent, &view);
    for (size_t i = 0; i < writers->count; i++)
        if (is_joinable(writers->list[i]))
            stage_apply(&writers->list[i]->stage, &view);
    return view;
}

/* Moves what all have staged to the staging handle, which shows `view` from then on. */
static void join_stages(const struct writers *writers, struct handle *staging, struct data *view)
{
    struct stage all = {0};
    bool mixed = false, by_user = staging->by_user;
    for (size_t i = 0; i < writers->count; i++) {
        struct handle *handle = writers->list[i];
        struct stage own = {0};
        if (!is_joinable(handle))
            continue;
        by_user |= handle->by_user;
        mixed |= handle->mixed || handle->tgid != staging->tgid;
        handle_give(handle, &own);
        if (all.open)
            stage_resume(&own, &all);
        all = own;
    }
    if (!all.open)
        return;
    data_unref(all.view);
    all.view = data_ref(view);
    handle_restage(staging, &all);
    staging->by_user = by_user;
    staging->mixed = mixed;
}

void handles_share(struct mount *mount, struct file *file)
{
    struct writers writers = lock_writers(mount, file->ino);
    if (!atomic_load(&file->shared)) {
        struct handle *staging = choose_staging_handle(&writers);
        struct data *view = staging ? view_all(&writers, staging) : NULL;
        if (staging)
            join_stages(&writers, staging, view);
        for (size_t i = 0; i < writers.count; i++)
            if (!writers.list[i]->stage.open)
                files_show(mount->files, writers.list[i], view);
        files_share(mount->files, file, staging);
        data_unref(view);
    }
    unlock_writers(&writers);
}

/* --- a file that gets a name --- */

/* A commit holds a writer's lock, so it cannot overlap with the naming. After the naming, the file is committed like
 * any other. */
bool handles_name(struct mount *mount, fuse_ino_t ino, uint64_t id, struct data **last)
{
    struct writers writers = lock_writers(mount, ino);
    bool open = files_name(mount->files, ino, id, last);
    for (size_t i = 0; open && i < writers.count; i++)
        handle_set_named(writers.list[i], id);
    unlock_writers(&writers);
    handles_set_named(mount->handles, ino, id); /* This covers the handles that only read. */
    return open;
}
