/* Open files without a name: removed, or never named (O_TMPFILE). The tree does not have them, so their content is kept
 * here. Their inodes have the rest (inode_last.h). */
#include "fs/mount/files/file_internal.h"

/* Returns NULL if the file is not open or has a name. The caller holds the lock. */
static struct file *find_unnamed(struct files *files, fuse_ino_t ino)
{
    struct file *file = file_find(files, ino);
    return file && file->removed ? file : NULL;
}

bool files_is_unnamed(struct files *files, fuse_ino_t ino, struct data **last)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = find_unnamed(files, ino);
    if (file && last)
        *last = data_ref(file->last);
    pthread_mutex_unlock(&files->lock);
    return file;
}

bool files_name(struct files *files, fuse_ino_t ino, uint64_t id, struct data **last)
{
    pthread_mutex_lock(&files->lock);
    struct file *file = find_unnamed(files, ino);
    if (file) {
        *last = data_ref(file->last);
        HASH_DEL(files->table, file);
        file->ino = file->id = id;
        file->removed = false;
        HASH_ADD(hh, files->table, ino, sizeof file->ino, file);
    }
    pthread_mutex_unlock(&files->lock);
    return file;
}
