#include "fs/mount/ops/common/attr.h"

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/control/control.h"
#include "fs/mount/files/file_attr.h"
#include "fs/mount/ops/common/rules.h"

void attr_set_size(struct stat *attr, struct data *view)
{
    attr->st_size = (off_t)data_size(view);
    attr->st_blocks = (attr->st_size + 511) / 512;
    data_unref(view);
}

/* All processes of this host see the staged attributes. */
static bool add_staged_attr(struct mount *mount, fuse_ino_t ino, struct stat *attr)
{
    struct node_stat stat = {.mode = attr->st_mode & 07777,
                             .uid = attr->st_uid,
                             .gid = attr->st_gid,
                             .atime_ns = inode_ns(attr->st_atim),
                             .mtime_ns = inode_ns(attr->st_mtim)};
    if (!files_show_attr(mount->files, ino, &stat))
        return false;
    attr->st_mode = (attr->st_mode & S_IFMT) | stat.mode;
    attr->st_uid = stat.uid;
    attr->st_gid = stat.gid;
    attr->st_atim = inode_time(stat.atime_ns);
    attr->st_mtim = inode_time(stat.mtime_ns);
    if (stat.ctime_ns > inode_ns(attr->st_ctim))
        attr->st_ctim = inode_time(stat.ctime_ns);
    return true;
}

bool attr_add_staged(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr)
{
    struct looked looked;
    const bool differs = add_staged_attr(mount, ino, attr);
    /* A ghost is never a writer's descendant. Checking that in /proc would cost more than the rest of its request. */
    if (!files_look(mount, ino, mount_ghost(mount, req) ? -1 : fuse_req_ctx(req)->pid, &looked))
        return differs;
    attr_set_size(attr, looked.view);
    if (looked.clears_set_id)
        attr->st_mode = inode_without_set_id(attr->st_mode);
    return true;
}

int lookup_attr(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct stat *attr, double *keep_s)
{
    struct node_stat stat;
    double s = 0;
    if (control_is(ino)) {
        int code = control_attr(mount, ino, attr);
        if (code != ERR_OK)
            return code;
    } else if (mount_stat(mount, znode_of(mount, ino), &stat) == ERR_OK) {
        inode_attr(mount, &stat, attr);
        inodes_told(mount->inodes, stat.id, attr);
        s = keep_s ? cache_attr_s(mount->cache, &stat, files_in_flux(mount->files, ino)) : 0;
    } else if (!inode_remains(mount, ino, attr)) {
        return ERR_NO_NODE;
    } else {
        inodes_told(mount->inodes, ino, attr);
    }
    if (attr_add_staged(mount, req, ino, attr))
        s = 0;
    if (keep_s)
        *keep_s = s;
    return ERR_OK;
}
