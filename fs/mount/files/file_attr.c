#include "fs/mount/files/file_attr.h"

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/files/file_internal.h"
#include "replica/os/clock.h"

bool files_stage_attr(struct files *files, struct file *file, const struct op_set_attr *set)
{
    struct staged_attr *attr = &file->attr;
    pthread_mutex_lock(&files->lock);
    const bool may = !attr->senders;
    if (may) {
        attr->mask |= set->mask;
        attr->mode = set->mask & ATTR_MODE ? set->mode : attr->mode;
        attr->uid = set->mask & ATTR_UID ? set->uid : attr->uid;
        attr->gid = set->mask & ATTR_GID ? set->gid : attr->gid;
        attr->atime_ns = set->mask & ATTR_ATIME ? set->atime_ns : attr->atime_ns;
        attr->mtime_ns = set->mask & ATTR_MTIME ? set->mtime_ns : attr->mtime_ns;
        attr->ctime_ns = clock_wall_ns();
    }
    pthread_mutex_unlock(&files->lock);
    return may;
}

/* Returns the operation that sets the staged attributes. The caller holds the lock. */
static struct op_set_attr staged_op(const struct file *file)
{
    const struct staged_attr *attr = &file->attr;
    return (struct op_set_attr){.at = {.id = file->id},
                                .aversion = NO_VERSION_CHECK,
                                .mask = attr->mask,
                                .mode = attr->mode,
                                .uid = attr->uid,
                                .gid = attr->gid,
                                .atime_ns = attr->atime_ns,
                                .mtime_ns = attr->mtime_ns};
}

bool files_has_attr(struct files *files, fuse_ino_t ino)
{
    return files_show_attr(files, ino, &(struct node_stat){0});
}

bool files_show_attr(struct files *files, fuse_ino_t ino, struct node_stat *stat)
{
    pthread_mutex_lock(&files->lock);
    const struct file *file = file_find(files, ino);
    const bool any = file && file->attr.mask;
    if (any) {
        const struct op_set_attr set = staged_op(file);
        inode_set_attr(stat, &set, file->attr.ctime_ns);
    }
    pthread_mutex_unlock(&files->lock);
    return any;
}

bool files_send_attr(struct files *files, struct file *file, struct op_set_attr *set)
{
    pthread_mutex_lock(&files->lock);
    *set = staged_op(file);
    file->attr.senders += set->mask != 0;
    pthread_mutex_unlock(&files->lock);
    return set->mask;
}

void files_end_attr(struct mount *mount, struct file *file, int code)
{
    struct staged_attr *attr = &file->attr;
    pthread_mutex_lock(&mount->files->lock);
    const struct op_set_attr set = staged_op(file);
    pthread_mutex_unlock(&mount->files->lock);
    if (code == ERR_NO_NODE && set.mask)
        inodes_set_attr(mount->inodes, set.at.id, &set);
    pthread_mutex_lock(&mount->files->lock);
    attr->stored |= code == ERR_OK || code == ERR_NO_NODE;
    if (!--attr->senders && attr->stored)
        *attr = (struct staged_attr){0};
    pthread_mutex_unlock(&mount->files->lock);
}
