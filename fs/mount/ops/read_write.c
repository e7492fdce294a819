/* Reading and writing through a handle. Handles are FOPEN_DIRECT_IO: the page cache would mix versions. */
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdlib.h>

#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/ops/commit/commit.h"
#include "fs/mount/ops/commit/release.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/processes/fence.h"
#include "proto/base/memory.h"

/* --- reading --- */

/* Returns the data that fills the page cache, for a mapping or an in-kernel copy: the newest version, with staged data
 * if the caller sees it. */
static struct data *page_version(struct handle *handle, pid_t tid)
{
    if (!control_is(handle->ino))
        inodes_set_paged(handle->mount->inodes, handle->id);
    if (handle->file)
        atomic_store(&handle->file->paged, true);
    if (handle->file && files_begins_sharing(handle->mount, handle, tid)) {
        pthread_mutex_unlock(&handle->lock);
        handles_share(handle->mount, handle->file);
        handle_relock(handle);
    }
    return handle->stage.open ? data_ref(handle->stage.view) : handle_base(handle);
}

/* Returns a reference to the version that answers a read(2). */
static struct data *read_version(struct handle *handle, uint64_t offset, size_t len, pid_t tid)
{
    struct cache *cache = handle->mount->cache;
    cache_begin_read(cache);
    struct data *data = data_ref(handle_read_from(handle, offset, len, tid));
    cache_end_read(cache);
    return data;
}

void op_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    (void)ino;
    if (fi->fh & GHOST_FH) {
        fuse_reply_buf(req, NULL, 0);
        return;
    }
    struct handle *handle = offset < 0 ? NULL : handle_lock(mount, fi->fh);
    if (!handle) {
        reply_code(req, ERR_INVALID);
        return;
    }
    if (handle->orphaned) {
        handle_unlock(handle);
        reply_code(req, ERR_SESSION_EXPIRED);
        return;
    }
    /* Only read(2) carries a lock owner; reads that fill the page cache have none. */
    bool pages = !fi->lock_owner;
    struct data *data = pages ? page_version(handle, fuse_req_ctx(req)->pid)
                              : read_version(handle, (uint64_t)offset, size, fuse_req_ctx(req)->pid);
    if (data_is_absent(data)) { /* A handle that has moved to another file may find it without its content. */
        data_unref(data);
        handle_unlock(handle);
        reply_code(req, ERR_IO);
        return;
    }
    size_t left = data_size(data) > (uint64_t)offset ? data_size(data) - (size_t)offset : 0;
    size_t len = left < size ? left : size;
    char *at = mem_alloc(len + 1);
    len = data_read(data, (uint64_t)offset, at, len);
    if (!pages)
        handle_has_read(handle, (uint64_t)offset, len);
    data_unref(data);
    handle_unlock(handle);
    fuse_reply_buf(req, at, len);
    free(at);
}

/* --- writing --- */

void op_write(fuse_req_t req, fuse_ino_t ino, const char *at, size_t len, off_t offset, struct fuse_file_info *fi)
{
    (void)ino;
    if (fi->fh & GHOST_FH) {
        fuse_reply_write(req, len);
        return;
    }
    struct handle *handle = offset < 0 ? NULL : handle_lock(mount_of(req), fi->fh);
    if (!handle) {
        reply_code(req, ERR_INVALID);
        return;
    }
    handle = handle_sharing(handle);
    if (handle->fh != fi->fh && atomic_load(&handle->file->shared))
        handle_mark(handle, HANDOVER_SHARED, true);
    /* O_SYNC has the bit of O_DSYNC, too. */
    const bool synced = (fi->flags & O_DSYNC) || (handle->mount->writes_through && handle_has_data(handle));
    if (!fi->writepage && !(fi->flags & O_APPEND) && !synced)
        release_note_writer(handle, fuse_req_ctx(req)->pid);
    handle->by_user |= fuse_req_ctx(req)->uid != 0;
    handle_set_writer(handle, req);
    handle->voider = fi->writepage ? 0 : handle->writer;
    /* A mapped page is written where it belongs, whatever the descriptor's flags. */
    if ((fi->flags & O_APPEND) && !fi->writepage) {
        commit_append(handle, req, at, len);
        return;
    }
    int code = fence_check(req);
    if (code == ERR_OK && synced && !fi->writepage) {
        commit_synced(handle, req, at, len, (uint64_t)offset);
        return;
    }
    if (code == ERR_OK)
        code = handle_write(handle, (uint64_t)offset, at, len);
    handle_unlock(handle);
    reply_written(req, code, len);
}

/* Writes zeros within the file, since there are no blocks to free. */
static int punch_hole(struct handle *handle, uint64_t size, uint64_t offset, uint64_t end)
{
    if (end > size)
        end = size;
    if (offset >= end)
        return ERR_OK;
    const size_t len = (size_t)(end - offset);
    void *zeros = mem_new(len);
    int code = handle_write(handle, offset, zeros, len);
    free(zeros);
    return code;
}

/* There are no blocks to reserve, so fallocate only grows the file or punches holes. */
static int allocate_range(struct handle *handle, int mode, uint64_t offset, uint64_t end)
{
    struct data *base = handle_base(handle);
    uint64_t size = handle->stage.open ? data_size(handle->stage.view) : data_size(base);
    int code = ERR_OK;
    data_unref(base);
    if (mode & FALLOC_FL_PUNCH_HOLE)
        return punch_hole(handle, size, offset, end);
    if (!file_size_fits(handle->mount, size, end))
        return ERR_TOO_BIG;
    if (!(mode & FALLOC_FL_KEEP_SIZE) && end > size)
        code = handle_resize(handle, end);
    handle->written |= handle->stage.open;
    return code;
}

static void reply_allocated(struct call *call)
{
    reply_code(call->req, call->finish_value);
}

void op_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t len, struct fuse_file_info *fi)
{
    (void)ino;
    if (fi->fh & GHOST_FH || mode & ~(FALLOC_FL_KEEP_SIZE | FALLOC_FL_PUNCH_HOLE)) {
        reply_code(req, fi->fh & GHOST_FH ? ERR_OK : ERR_NOT_SUPPORTED);
        return;
    }
    struct handle *handle = handle_lock(mount_of(req), fi->fh);
    if (!handle) {
        reply_code(req, ERR_INVALID);
        return;
    }
    handle = handle_sharing(handle);
    handle_set_writer(handle, req);
    int code = allocate_range(handle, mode, (uint64_t)offset, (uint64_t)offset + (uint64_t)len);
    handle_unlock(handle);
    if (code != ERR_OK)
        reply_code(req, code);
    else
        commit_through(call_new(req, NULL), fi->fh, reply_allocated);
}
