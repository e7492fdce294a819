#include "fs/mount/ops/common/attr.h"

#include <utlist.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/control/control.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/files/last_close.h"
#include "fs/mount/files/numbers.h"
#include "fs/mount/ops/common/caller.h"
#include "fs/mount/ops/common/rules.h"

static struct node_stat stat_of_attr(const struct stat *attr)
{
    return (struct node_stat){.mode = attr->st_mode & 07777,
                              .uid = attr->st_uid,
                              .gid = attr->st_gid,
                              .size = (uint64_t)attr->st_size,
                              .atime_ns = inode_ns(attr->st_atim),
                              .mtime_ns = inode_ns(attr->st_mtim),
                              .ctime_ns = inode_ns(attr->st_ctim)};
}

static void set_attr(struct stat *attr, const struct node_stat *stat)
{
    attr->st_mode = (attr->st_mode & S_IFMT) | stat->mode;
    attr->st_uid = stat->uid;
    attr->st_gid = stat->gid;
    attr->st_size = (off_t)stat->size;
    attr->st_blocks = (attr->st_size + 511) / 512;
    attr->st_atim = inode_time(stat->atime_ns);
    attr->st_mtim = inode_time(stat->mtime_ns);
    attr->st_ctim = inode_time(stat->ctime_ns);
}

/* A ghost is never a writer's descendant. Checking that in /proc would cost more than the rest of its request. */
static pid_t thread_of(struct mount *mount, fuse_req_t req)
{
    return mount_ghost(mount, req) ? 0 : fuse_req_ctx(req)->pid;
}

static int committed_attr(struct mount *mount, fuse_ino_t ino, struct stat *attr, double *keep_s)
{
    struct node_stat stat;
    if (keep_s)
        *keep_s = 0;
    if (control_is(ino))
        return control_attr(mount, ino, attr);
    if (mount_stat(mount, znode_of(mount, ino), &stat) != ERR_OK)
        return inode_remains(mount, ino, attr) ? ERR_OK : ERR_NO_NODE;
    inode_attr(mount, &stat, attr);
    if (keep_s)
        *keep_s = cache_attr_s(mount->cache, &stat, files_in_flux(mount->files, ino));
    return ERR_OK;
}

static void note_told(struct mount *mount, fuse_ino_t ino, struct stat *attr)
{
    if (!control_is(ino))
        inodes_told(mount->inodes, znode_of(mount, ino), attr);
}

bool attr_add_staged(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr)
{
    struct node_stat stat = stat_of_attr(attr);
    struct family family;
    const pid_t tid = thread_of(mount, req);
    struct file *file = files_enter(mount, ino, tid, KINSHIP_WHOLE, &family);
    if (!file)
        return false;
    file->looked_up_by = tid ? tid : file->looked_up_by;
    bool differs = written_stat(&file->written, &family, &stat);
    const uint64_t size = written_kernel_size(&file->written, stat.size);
    files_leave(mount, file);
    differs |= size != stat.size;
    stat.size = size;
    if (differs) {
        set_attr(attr, &stat);
        note_told(mount, ino, &(struct stat){.st_mode = attr->st_mode, .st_uid = attr->st_uid, .st_gid = attr->st_gid});
    }
    return differs;
}

int lookup_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr, double *keep_s)
{
    const int code = committed_attr(mount, ino, attr, keep_s);
    if (code != ERR_OK)
        return code;
    note_told(mount, ino, attr);
    if (attr_add_staged(mount, req, ino, attr) && keep_s)
        *keep_s = 0;
    return ERR_OK;
}

/* --- GETATTR. For fstat(2) the kernel sends no fh, so the descriptor has to be found through /proc. --- */

static bool may_be_older(const struct file *file, const struct family *family)
{
    const struct descriptor *descriptor;
    const struct pending_version *version;
    DL_FOREACH(file->written.versions, version)
    {
        DL_FOREACH((pending_is_whole(version) ? file->written.descriptors : NULL), descriptor)
        {
            if (descriptor->reads && descriptor->generation != version->generation && family->count)
                return true;
        }
    }
    return file->written.behind && family->count;
}

static bool has_older(struct written *written, const struct file *file, const struct family *family)
{
    struct descriptor *descriptor;
    bool any = false;
    DL_FOREACH(file->written.descriptors, descriptor)
    {
        if (!family_has(family, descriptor->opener))
            continue;
        descriptor_follow_child(written, descriptor, family);
        any |= written_is_older(descriptor, family);
    }
    return any;
}

/* Returns whether the thread asks about a descriptor, and if so describes it. Where /proc does not show the call, names
 * are mostly not cached either, so a call by path has just looked the file up. */
static bool asks_by_descriptor(struct mount *mount, const struct file *file, pid_t tid, pid_t pid, bool looked_up,
                               struct numbered *numbered)
{
    int fd = -1;
    const enum caller_stat asked = caller_stats(tid, &fd);
    *numbered = (struct numbered){.fd = NO_NUMBER};
    if (asked == CALLER_STATS_DESCRIPTOR)
        return descriptor_describe(pid, fd, file->ino, mount->device, numbered);
    return asked == CALLER_STATS_UNKNOWN && !looked_up;
}

/* Returns the descriptor of the caller's fstat(2) if that descriptor may keep an old version. The caller holds the lock
 * of the files, which is released meanwhile. */
static struct descriptor *find_fstat(struct mount *mount, struct file *file, pid_t tid, struct family *family,
                                     uint64_t *position)
{
    struct numbered numbered;
    const bool looked_up = file->looked_up_by == tid;
    file->looked_up_by = looked_up ? 0 : file->looked_up_by;
    if (!may_be_older(file, family))
        return NULL;
    files_unlock(mount);
    *family = family_read(mount, tid);
    if (!has_older(files_lock(mount), file, family))
        return NULL;
    files_unlock(mount);
    const bool by_descriptor = asks_by_descriptor(mount, file, tid, family->pids[0], looked_up, &numbered);
    files_lock(mount);
    *position = numbered.position;
    return by_descriptor ? numbers_find(file, family, &numbered) : NULL;
}

/* lseek(2) uses the kernel's size, so the kernel must keep this reply. */
static void attr_for_seek(struct handle *handle, pid_t tid, struct stat *attr)
{
    struct node_stat stat = stat_of_attr(attr);
    struct descriptor *descriptor = &handle->descriptor;
    struct family family;
    struct written *written = handle_enter(handle, tid, KINSHIP_WHOLE, &family);
    descriptor_follow_child(written, descriptor, &family);
    stat.size = written_end(descriptor, &family);
    files_unlock(handle->mount);
    set_attr(attr, &stat);
}

/* Returns whether the size that the caller gets is not the one that the kernel should keep. */
static bool attr_for_stat(struct mount *mount, fuse_ino_t ino, pid_t tid, struct stat *attr)
{
    struct node_stat stat = stat_of_attr(attr);
    struct family family;
    uint64_t position = 0;
    struct file *file = files_enter(mount, ino, tid, KINSHIP_WHOLE, &family);
    if (!file)
        return false;
    struct descriptor *descriptor = find_fstat(mount, file, tid, &family, &position);
    const bool differs = written_stat(&file->written, &family, &stat);
    const uint64_t needed = written_kernel_size(&file->written, stat.size);
    const bool is_older = descriptor && written_is_older(descriptor, &family);
    if (is_older)
        written_fstat(descriptor, position, &stat);
    files_leave(mount, file);
    if (differs || is_older)
        set_attr(attr, &stat);
    return stat.size != needed;
}

/* The kernel passes a reply to the caller, but does not keep it, if the inode was invalidated after the request. A new
 * mode or owner must be kept all the same, because the kernel checks permissions with them. */
int attr_for_caller(fuse_req_t req, fuse_ino_t ino, struct handle *seeks, struct stat *attr, double *keep_s)
{
    struct mount *mount = mount_of(req);
    const pid_t tid = thread_of(mount, req);
    const int code = committed_attr(mount, ino, attr, keep_s);
    if (code != ERR_OK)
        return code;
    if (seeks && seeks->file && handle_has_data(seeks)) {
        attr_for_seek(seeks, tid, attr);
    } else if (attr_for_stat(mount, ino, tid, attr)) {
        struct node_stat told = stat_of_attr(attr);
        told.id = znode_of(mount, ino);
        if (inodes_told_access(mount->inodes, &told))
            cache_forget_attr(mount, told.id);
    }
    note_told(mount, ino, attr);
    return ERR_OK;
}
