#include <stdlib.h>
#include <time.h>
#include <utlist.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/files/file_internal.h"
#include "fs/mount/files/handle.h"
#include "proto/base/memory.h"
#include "replica/os/clock.h"

struct files *files_new(void)
{
    struct files *files = mem_new(sizeof *files);
    pthread_mutex_init(&files->lock, NULL);
    condition_init(&files->released);
    return files;
}

static void file_drop(struct files *files, struct file *file)
{
    file_set_closing(files, file, false);
    HASH_DEL(files->table, file);
    data_unref(file->last);
    free(file);
}

void files_free(struct files *files)
{
    struct file *file, *next;
    HASH_ITER(hh, files->table, file, next)
    {
        file_drop(files, file);
    }
    pthread_cond_destroy(&files->released);
    pthread_mutex_destroy(&files->lock);
    free(files);
}

struct file *file_find(struct files *files, fuse_ino_t ino)
{
    struct file *file;
    HASH_FIND(hh, files->table, &ino, sizeof ino, file);
    return file;
}

struct file *files_open(struct files *files, fuse_ino_t ino, uint64_t id, struct data *last)
{
    pthread_mutex_lock(&files->lock);
    struct file *file = file_find(files, ino);
    if (!file) {
        file = mem_new(sizeof *file);
        file->ino = ino;
        file->id = id;
        file->last = data_ref(last);
        HASH_ADD(hh, files->table, ino, sizeof file->ino, file);
    }
    file->handles++;
    pthread_mutex_unlock(&files->lock);
    return file;
}

bool files_add_writer(struct files *files, struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    bool may = !handle->file->deleting;
    if (may)
        DL_APPEND2(handle->file->writers, handle, staged.writer_prev, staged.writer_next);
    handle->staged.writes = may;
    pthread_mutex_unlock(&files->lock);
    return may;
}

/* Returns the writer other than `than` with the lowest fh above `fh`, or NULL. The caller holds the lock. */
static struct handle *lowest_writer(const struct file *file, const struct handle *than, uint64_t fh)
{
    struct handle *writer, *lowest = NULL;
    DL_FOREACH2(file->writers, writer, staged.writer_next)
    {
        if (writer != than && writer->fh > fh && (!lowest || writer->fh < lowest->fh))
            lowest = writer;
    }
    return lowest;
}

/* Does the same and takes a reference. It skips writers without references, which are about to be freed. */
static struct handle *next_writer(const struct file *file, const struct handle *than, uint64_t fh)
{
    struct handle *writer = lowest_writer(file, than, fh);
    while (writer && !handle_try_ref(writer))
        writer = lowest_writer(file, than, writer->fh);
    return writer;
}

struct handle *files_next_writer(struct files *files, fuse_ino_t ino, uint64_t fh)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    struct handle *writer = file ? next_writer(file, NULL, fh) : NULL;
    pthread_mutex_unlock(&files->lock);
    return writer;
}

struct handle *files_next_of_writers(struct files *files, const struct handle *handle, uint64_t fh)
{
    struct file *file = handle->file;
    pthread_mutex_lock(&files->lock);
    struct handle *other = next_writer(file, handle, fh);
    if (!other) {
        file_set_closing(files, file, true);
        file_set_queued(files, file, false);
        file->deleting = true;
    }
    pthread_mutex_unlock(&files->lock);
    return other;
}

bool files_is_deleting(struct files *files, fuse_ino_t ino)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    bool deleting = file && file->deleting;
    pthread_mutex_unlock(&files->lock);
    return deleting;
}

void files_end_deleting(struct files *files, struct file *file)
{
    pthread_mutex_lock(&files->lock);
    file->deleting = false;
    file_set_closing(files, file, false);
    pthread_mutex_unlock(&files->lock);
}

unsigned files_other_writers(struct files *files, const struct handle *handle)
{
    const struct handle *other;
    unsigned count = 0;
    pthread_mutex_lock(&files->lock);
    DL_FOREACH2(handle->file->writers, other, staged.writer_next)
    {
        count += other != handle && other->staged.tgid == handle->staged.tgid && !other->staged.left;
    }
    pthread_mutex_unlock(&files->lock);
    return count;
}

void files_set_left(struct files *files, struct handle *handle)
{
    pthread_mutex_lock(&files->lock);
    handle->staged.left = true;
    pthread_mutex_unlock(&files->lock);
}

void files_close(struct files *files, struct handle *handle)
{
    struct file *file = handle->file;
    pthread_mutex_lock(&files->lock);
    if (handle->staged.writes)
        DL_DELETE2(file->writers, handle, staged.writer_prev, staged.writer_next);
    if (!file->writers) /* No commit is left to carry them. */
        file->attr.mask = 0;
    if (file->handles == 1 && file->removed && !handle->orphaned) /* an O_PATH descriptor may open it again */
        inodes_set_data(handle->mount->inodes, file->ino, file->last);
    if (!--file->handles)
        file_drop(files, file);
    if (handle->opened && !--handle->opened->handles)
        file_drop(files, handle->opened);
    pthread_mutex_unlock(&files->lock);
}

bool files_move_writer(struct files *files, struct handle *handle, struct file *to)
{
    struct staged *staged = &handle->staged;
    pthread_mutex_lock(&files->lock);
    const bool may = !to->deleting, listed = staged->listed;
    if (may) {
        staged_set_listed(handle, false);
        staged->carried = false;
        DL_DELETE2(handle->file->writers, handle, staged.writer_prev, staged.writer_next);
        file_set_closing(files, handle->file, false);
        handle->opened = handle->file;
        handle->file = to;
        handle->left->ino = handle->ino = to->ino;
        handle->id = to->id;
        DL_APPEND2(to->writers, handle, staged.writer_prev, staged.writer_next);
        staged_set_listed(handle, listed);
    } else if (!--to->handles) {
        file_drop(files, to);
    }
    if (may && staged->emptied) {
        data_unref(staged->over);
        staged->over = data_ref(to->last);
    }
    pthread_mutex_unlock(&files->lock);
    return may;
}

bool files_is_open(struct files *files, fuse_ino_t ino)
{
    pthread_mutex_lock(&files->lock);
    bool open = file_find(files, ino);
    pthread_mutex_unlock(&files->lock);
    return open;
}

/* --- following the tree --- */

/* Stores a newer version of an open file, or marks the file as removed if `there` is false. A file that had only left
 * the key's grant may come back. */
static void follow(struct files *files, fuse_ino_t ino, bool there, struct data *data, bool lost)
{
    pthread_mutex_lock(&files->lock);
    struct file *file = file_find(files, ino);
    if (file)
        file->removed = !there;
    if (file && !there)
        file->lost |= lost;
    if (file && there) {
        data_unref(file->last);
        file->last = data_ref(data);
    }
    pthread_mutex_unlock(&files->lock);
}

static void fetch(struct mount *mount, fuse_ino_t ino, bool lost)
{
    if (!files_is_open(mount->files, ino))
        return;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, znode_of(mount, ino));
    follow(mount->files, ino, node, node ? node_data(node) : NULL, lost);
    client_unlock(mount->client);
}

void files_refresh(struct mount *mount, const struct file *file)
{
    if (files_removed(mount->files, file, NULL))
        fetch(mount, file->ino, false);
}

/* Returns the open inodes in an array that the caller frees. */
static fuse_ino_t *open_inodes(struct files *files, size_t *count)
{
    pthread_mutex_lock(&files->lock);
    fuse_ino_t *inodes = mem_array(HASH_COUNT(files->table) + 1, sizeof *inodes);
    struct file *file, *next;
    *count = 0;
    HASH_ITER(hh, files->table, file, next)
    {
        inodes[(*count)++] = file->ino;
    }
    pthread_mutex_unlock(&files->lock);
    return inodes;
}

void files_changed(struct mount *mount, const struct changes *changes)
{
    size_t count;
    fuse_ino_t *inodes;
    for (size_t i = 0; changes && i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        bool lost = change->kind == CHANGE_DELETE && change->unborn && changes_have(changes, CHANGE_SESSION_CLOSE);
        if (change->kind == CHANGE_DATA || change->kind == CHANGE_CREATE || change->kind == CHANGE_DELETE)
            fetch(mount, inode_of(mount, change->id), lost);
    }
    if (changes)
        return;
    inodes = open_inodes(mount->files, &count);
    for (size_t i = 0; i < count; i++)
        fetch(mount, inodes[i], false);
    free(inodes);
}

bool files_removed(struct files *files, const struct file *file, struct data **last)
{
    pthread_mutex_lock(&files->lock);
    bool removed = file->removed;
    if (removed && last)
        *last = data_ref(file->last);
    pthread_mutex_unlock(&files->lock);
    return removed;
}

bool files_lost(struct files *files, const struct file *file)
{
    pthread_mutex_lock(&files->lock);
    bool lost = file->lost;
    pthread_mutex_unlock(&files->lock);
    return lost;
}

void files_set_removed(struct files *files, struct file *file)
{
    pthread_mutex_lock(&files->lock);
    file->removed = true;
    pthread_mutex_unlock(&files->lock);
}

int files_resize_removed(struct files *files, fuse_ino_t ino, uint64_t size)
{
    const struct edit cut = {.kind = EDIT_TRUNCATE, .offset = size};
    struct data *data;
    int code = ERR_OK;
    pthread_mutex_lock(&files->lock);
    struct file *file = file_find(files, ino);
    if (file && file->removed) {
        code = data_edit(file->last, &cut, 1, &data);
        if (code == ERR_OK) {
            data_unref(file->last);
            file->last = data;
        }
    }
    pthread_mutex_unlock(&files->lock);
    return code;
}

void files_set_last(struct files *files, struct file *file, struct data *last)
{
    pthread_mutex_lock(&files->lock);
    data_unref(file->last);
    file->last = data_ref(last);
    pthread_mutex_unlock(&files->lock);
}
