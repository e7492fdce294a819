#include "fs/mount/ops/rules.h"

#include "fs/mount/cache/inode.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/file.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/view/estale_retry.h"
#include "fs/mount/view/handover.h"
#include "fs/mount/view/inode_attr.h"
#include "fs/mount/view/recent_lookups.h"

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
    if (!stat->unborn_of)
        return true;
    if (files_is_deleting(mount->files, stat->id))
        return false;
    return stat->unborn_of == atomic_load(&mount->own_session) || files_is_open(mount->files, stat->id);
}

/* Past the end of file that the kernel knows, a mapping raises SIGBUS without asking us. Storing the last byte moves
 * that end, but would undo a writer's store to that byte, so files in flux are skipped. */
static void tell_end(struct mount *mount, uint64_t id)
{
    struct node_stat stat;
    struct data *data;
    bool removed;
    char last;
    struct fuse_bufvec bytes = FUSE_BUFVEC_INIT(sizeof last);
    bytes.buf[0].mem = &last;
    if (mount_data(mount, id, &stat, &data, &removed) == ERR_OK && data_size(data) &&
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
    if (files_is_open(mount->files, ino)) { /* and may still be mapped */
        inodes_set_paged(mount->inodes, id);
        tell_end(mount, id);
    }
}

/* These calls have no name. The parent 1 tells them from OPEN, whose retry must outlast a lookup that finds nothing. */
static uint64_t key_of_caller(fuse_req_t req)
{
    return estale_retry_key((uint32_t)fuse_req_ctx(req)->pid, 1, "", 0, "");
}

bool mount_take_retry(fuse_req_t req)
{
    return estale_retry_again(&mount_of(req)->handover->estale_retry, key_of_caller(req));
}

bool mount_came_late(fuse_req_t req, bool retry, uint64_t id, struct node_stat *found)
{
    const struct mount *mount = mount_of(req);
    struct data *data;
    if (!retry)
        estale_retry_note(&mount->handover->estale_retry, key_of_caller(req));
    if (!retry || !recent_lookups_find(mount->recent_lookups, id, found, &data))
        return false;
    data_unref(data);
    return true;
}

void reply_entry(fuse_req_t req, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req); /* the reply frees req */
    struct fuse_entry_param entry;
    inode_entry(mount, stat, &entry);
    if (fuse_reply_entry(req, &entry))
        inodes_count(mount->inodes, stat->id, -1);
}

bool mount_remains(struct mount *mount, uint64_t id, struct node_stat *stat)
{
    struct stat attr;
    if (!files_is_unnamed(mount->files, inode_of(mount, id), NULL) || !inodes_remains(mount->inodes, id, &attr))
        return false;
    *stat = (struct node_stat){.id = id, .mode = attr.st_mode & 07777, .uid = attr.st_uid, .gid = attr.st_gid};
    return true;
}
