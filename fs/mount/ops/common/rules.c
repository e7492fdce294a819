#include "fs/mount/ops/common/rules.h"

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/file.h"
#include "fs/mount/processes/fence.h"

bool mount_ghost(struct mount *mount, fuse_req_t req)
{
    return ghosts_own(atomic_load(&mount->ghosts), req);
}

int mount_may_change(fuse_req_t req)
{
    struct mount *mount = mount_of(req);
    int code = mount->read_only ? ERR_READ_ONLY : fence_check(req);
    return code != ERR_OK ? code : client_writable(mount->client);
}

bool mount_visible(struct mount *mount, const struct node_stat *stat)
{
    return !stat->unborn_of || (files_is_open(mount->files, stat->id) && !files_is_deleting(mount->files, stat->id));
}

/* Tells the kernel a file's new size. Past the end of file that the kernel knows, a mapping raises SIGBUS without
 * asking us. Storing the last byte moves that end, but would undo a writer's store to that byte, so files that are open
 * for writing are skipped. */
static void tell_end(struct mount *mount, uint64_t id)
{
    struct node_stat stat;
    struct data *data;
    bool removed;
    char last;
    struct fuse_bufvec bytes = FUSE_BUFVEC_INIT(sizeof last);
    bytes.buf[0].mem = &last;
    if (inode_data(mount, id, &stat, &data, &removed) == ERR_OK && data_size(data) && !data_is_absent(data) &&
        !files_in_flux(mount->files, inode_of(mount, id))) {
        data_read(data, data_size(data) - 1, &last, sizeof last);
        fuse_lowlevel_notify_store(mount->session, inode_of(mount, id), (off_t)data_size(data) - 1, &bytes, 0);
    }
    data_unref(data);
}

void mount_drop_pages(struct mount *mount, uint64_t id)
{
    fuse_ino_t ino = inode_of(mount, id);
    if (!mount->session || !inodes_take_paged(mount->inodes, id))
        return;
    fuse_lowlevel_notify_inval_inode(mount->session, ino, 0, 0);
    if (files_is_open(mount->files, ino)) { /* An open file may still be mapped. */
        inodes_set_paged(mount->inodes, id);
        tell_end(mount, id);
    }
}

void reply_entry(fuse_req_t req, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req); /* the reply frees req */
    struct fuse_entry_param entry;
    inode_entry(mount, stat, &entry);
    if (fuse_reply_entry(req, &entry))
        inodes_count(mount->inodes, stat->id, -1);
}
