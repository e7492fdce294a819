/* Opening, reading and writing files. Handles are FOPEN_DIRECT_IO: the page cache would mix versions. */
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdlib.h>
#include <string.h>

#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/control/control.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/files/writeback.h"
#include "fs/mount/ops/access.h"
#include "fs/mount/ops/call.h"
#include "fs/mount/ops/commit.h"
#include "fs/mount/ops/hold.h"
#include "fs/mount/ops/open_wait.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/ops/release.h"
#include "fs/mount/ops/retry.h"
#include "fs/mount/ops/rules.h"
#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/view/handover.h"
#include "fs/mount/view/inode_attr.h"
#include "fs/mount/view/unnamed.h"
#include "proto/memory.h"
#include "replica/state/acl.h"
#include "replica/state/principal.h"

static bool is_write(int flags)
{
    return (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC);
}

/* Checks that the file may be opened, and gives the caller a reference to its data. A removed file can still be read.
 * It is opened for writing only in a `retry`: at first the kernel may have come to it by a name that it had cached,
 * but in a retry it has just looked the name up, so the file was removed during the call, as it can be anywhere. */
static int data_to_open(struct mount *mount, fuse_req_t req, fuse_ino_t ino, int flags, bool retry, struct data **data,
                        bool *removed)
{
    struct node_stat stat = {0};
    *removed = false;
    if (control_is(ino))
        return control_text(mount, ino, data);
    if (unnamed_is(ino)) { /* via /proc/PID/fd/N: the kernel has checked permission */
        *removed = files_is_unnamed(mount->files, ino, data);
        return *removed ? ERR_OK : ERR_NO_NODE;
    }
    int code = inode_data(mount, znode_of(mount, ino), &stat, data, removed);
    struct data *written;
    if (*removed && files_is_unnamed(mount->files, ino, &written)) {
        data_unref(*data);
        *data = written;
        code = inode_stat(mount, znode_of(mount, ino), &stat);
    }
    if (*removed && is_write(flags) && !retry)
        code = ERR_NO_NODE;
    else if (code == ERR_OK)
        code = access_check(req, &stat, access_of_flags(flags));
    if (code == ERR_OK && stat.withheld && (flags & O_ACCMODE) != O_WRONLY)
        code = ERR_ACCESS;
    if (code != ERR_OK) {
        data_unref(*data);
        *data = NULL;
    }
    return code;
}

/* Discards what the process that reopens a file had staged for it before. Takes over the handle's lock and count. */
static void drop_written(struct handle *handle)
{
    uint64_t fh = handle->fh;
    handle = handle_committing(handle);
    if (handle->fh != fh && handle->stage.open)
        handle_discard(handle);
    handle_unlock(handle);
}

/* Handles O_TRUNC. The content that replaces an existing file is a separate version, unless all handles share one view
 * of the file. */
static int open_anew(struct mount *mount, uint64_t fh, pid_t tid)
{
    struct handle *handle = handle_lock(mount, fh);
    bool shared = atomic_load(&handle->file->shared);
    int code = handle_may_stage(handle, NULL, 0, 0);
    if (code == ERR_OK && !shared) {
        drop_written(handle);
        handle = handle_lock(mount, fh);
        handle->anew = !handle->unborn;
    }
    if (code == ERR_OK && shared)
        handle = handle_sharing(handle);
    if (code == ERR_OK)
        code = handle_truncate(handle, 0);
    handle->voider = tid;
    handle_unlock(handle);
    return code;
}

/* Makes a handle for the file that was found. `removed` says that the file has no name. */
static int make_handle(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
                       struct data *data, bool removed, bool unborn)
{
    bool writes = is_write(fi->flags);
    int code = ERR_OK;
    struct handle *handle = handle_new(mount, ino, false, data);
    if (!handle)
        return ERR_TOO_MANY;
    if (removed)
        files_set_removed(mount->files, handle->file);
    handle->writable = writes;
    handle->write_only = (fi->flags & O_ACCMODE) == O_WRONLY;
    handle->by_user = writes && fuse_req_ctx(req)->uid != 0;
    handle->unborn = unborn;
    if (handle->control != CONTROL_NONE && handle->control != CONTROL_DATA)
        handle->check = control_check;
    struct fdtable *opener = fdtables_take_of_thread(mount->fdtables, fuse_req_ctx(req)->pid);
    handle->tgid = fdtable_pid(opener);
    handle->opener = fdtable_identity(opener);
    fdtables_put(mount->fdtables, opener);
    handle->staged.tgid = writes ? handle->tgid : 0;
    handle->newest_pid = writes ? fdtables_newest_pid(mount->fdtables) : 0;
    if (writes && !files_add_writer(mount->files, handle)) {
        io_close(mount, handle->fh);
        return ERR_NO_NODE;
    }
    cache_opened(mount->cache, handle->id);
    handle->session = unborn ? atomic_load(&mount->own_session) : 0;
    if (unborn)
        writeback_add(mount->writeback, handle);
    handle->left->tgid = handle->tgid;
    handle->left->identity = handle->opener;
    handle_mark(handle, HANDOVER_WRITABLE, writes);
    handle_mark(handle, HANDOVER_BY_USER, handle->by_user);
    handle_mark(handle, HANDOVER_UNBORN, unborn);
    if (fi->flags & O_TRUNC)
        code = open_anew(mount, handle->fh, fuse_req_ctx(req)->pid);
    if (unborn) /* the empty file exists: an error would imply that it was not created */
        code = ERR_OK;
    fi->fh = handle->fh;
    fi->direct_io = 1;
    if (code != ERR_OK)
        io_close(mount, fi->fh);
    return code;
}

int io_open(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, bool unborn)
{
    struct data *data = NULL;
    bool writes = is_write(fi->flags), removed = false;
    const bool retry = writes && retry_take(req, znode_of(mount, ino)) == RETRY_CURRENT;
    int code = writes && !unborn ? mount_may_change(req) : ERR_OK;
    if (code == ERR_OK && writes && control_is(ino))
        code = control_writable(control_kind(ino)) ? ERR_OK : ERR_ACCESS;
    if (code == ERR_OK)
        code = data_to_open(mount, req, ino, fi->flags, retry, &data, &removed);
    if (code == ERR_OK)
        code = make_handle(mount, req, ino, fi, data, removed, unborn);
    if (code == ERR_NO_NODE && writes && !retry) /* The callers answer it with ESTALE. */
        retry_expect(req, znode_of(mount, ino));
    data_unref(data);
    return code;
}

int io_open_unnamed(struct mount *mount, fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    return make_handle(mount, req, ino, fi, NULL, true, false);
}

void io_close(struct mount *mount, uint64_t fh)
{
    struct handle *handle = handle_lock(mount, fh);
    if (!handle)
        return;
    handle_drop(handle);
    release_unseen(handle);
}

static void reply_opened(struct call *call)
{
    const int code = call->finish_value;
    if (code != ERR_OK) {
        io_close(call->mount, call->fi.fh);
        reply_code(call->req, code);
    } else if (fuse_reply_open(call->req, &call->fi)) {
        io_close(call->mount, call->fi.fh);
    }
}

static void open_now(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    int code = io_open(mount, req, ino, fi, false);
    if (code != ERR_OK) {
        reply_inode_code(req, code);
    } else if (mount->writes_through && (fi->flags & O_TRUNC)) {
        commit_through(call_opening(call_new(req, NULL), fi->fh, fi), fi->fh, reply_opened);
    } else if (fuse_reply_open(req, fi)) {
        io_close(mount, fi->fh);
    }
}

static void finish_ask(void *arg, const struct message_status *status)
{
    struct call *call = arg;
    struct data *text = control_asked(call->mount, control_kind(call->fi.fh), status);
    struct handle *handle = handle_new(call->mount, call->fi.fh, false, text);
    data_unref(text);
    if (!handle) {
        reply_code(call->req, ERR_TOO_MANY);
    } else {
        call->fi.fh = handle->fh;
        call->fi.direct_io = 1;
        if (fuse_reply_open(call->req, &call->fi))
            io_close(call->mount, call->fi.fh);
    }
    call_free(call);
}

/* Opens a control file whose text is requested anew at each open. */
static void open_asking(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    struct call *call = call_opening(call_new(req, NULL), ino, fi);
    client_ask(call->mount->client, finish_ask, call);
}

static void open_held(struct call *call)
{
    open_now(call->req, call->fi.fh, &call->fi);
}

/* Fetches current subtree sums first if quotas apply to the open, or if the file reports usage. */
static void open_with_sums(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    uint64_t id = control_is(ino) ? control_id(ino) : znode_of(mount, ino);
    enum control kind = control_is(ino) ? control_kind(ino) : CONTROL_NONE;
    bool sums = kind == CONTROL_STAT || (kind == CONTROL_QUOTA && is_write(fi->flags));
    bool room = is_write(fi->flags) && (kind == CONTROL_NONE || kind == CONTROL_DATA);
    if ((!sums && !room) || !hold_lacks(mount, id, sums ? NEED_SUMS : NEED_ROOM)) {
        open_now(req, ino, fi);
        return;
    }
    struct call *call = call_opening(hold_call(req, open_held), ino, fi);
    hold_submit(call, id, NEED_SUMS);
}

static void open_synced(struct call *call)
{
    open_with_sums(call->req, call->fi.fh, &call->fi);
}

/* --- writing where the replicas judge as well --- */

/* Returns whether the grants known to this mount let it write the file. An older replica reports no grants. */
static bool is_granted_writing(const struct mount *mount, fuse_ino_t ino)
{
    struct session_info session;
    struct principal_info principal;
    const struct state *state = client_lock(mount->client);
    const struct node *node = state_node(state, znode_of(mount, ino));
    const bool granted = node && state_session(state, atomic_load(&mount->own_session), &session) &&
                         state_principal(state, session.principal, &principal) && principal.grant_count &&
                         principal_may(state, session.principal, node, ACL_WRITE);
    client_unlock(mount->client);
    return granted;
}

/* Returns whether the replicas must be asked. Grants can change with a new connection, so those of a lost connection do
 * not count. */
static bool open_is_judged(const struct mount *mount, fuse_ino_t ino)
{
    struct client_info info;
    if (control_is(ino) || unnamed_is(ino) || mount->read_only)
        return false;
    client_info(mount->client, &info);
    return info.judged && !(info.state == CLIENT_CONNECTED && is_granted_writing(mount, ino));
}

/* A removed file may still be open elsewhere and be reopened through that descriptor. */
static void finish_judged(struct call *call, const struct result *result)
{
    if (result->code != ERR_OK && result->code != ERR_NO_NODE)
        reply_code(call->req, result->code);
    else
        open_now(call->req, call->fi.fh, &call->fi);
}

/* Programs seldom check the result of close(2), so ask the replicas at open whether the file may be written. */
static void open_judged(fuse_req_t req, fuse_ino_t ino, const struct fuse_file_info *fi)
{
    const struct op_set_attr nothing = {.at = {.id = znode_of(mount_of(req), ino)}, .aversion = NO_VERSION_CHECK};
    struct call *call = call_opening(call_new(req, finish_judged), ino, fi);
    call_submit(call, &(struct request){.kind = OP_SET_ATTR, .set_attr = nothing});
}

/* Asks the replicas what the open needs to know, if anything, and then opens the file. */
static void open_file(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    if (is_write(fi->flags) && open_is_judged(mount, ino)) {
        open_judged(req, ino, fi);
        return;
    }
    if (!mount->linearizable) {
        open_with_sums(req, ino, fi);
        return;
    }
    call_sync(call_opening(hold_call(req, open_synced), ino, fi));
}

static void open_waited(struct call *call)
{
    open_file(call->req, call->fi.fh, &call->fi);
}

void op_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    const bool reads = (fi->flags & O_ACCMODE) != O_WRONLY && !(fi->flags & O_TRUNC);
    if (control_is(ino) && control_asks(control_kind(ino)) && !is_write(fi->flags)) {
        open_asking(req, ino, fi);
        return;
    }
    files_wait_closing(mount_of(req)->files, ino);
    if (reads && open_must_wait(req, ino))
        open_wait(call_opening(hold_call(req, open_waited), ino, fi));
    else
        open_file(req, ino, fi);
}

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
    handle->writer = fuse_req_ctx(req)->pid;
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
    void *zeros = mem_new(end - offset);
    int code = handle_write(handle, offset, zeros, end - offset);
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
    if (end > LIMIT_DATA_BYTES)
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
    handle->writer = fuse_req_ctx(req)->pid;
    int code = allocate_range(handle, mode, (uint64_t)offset, (uint64_t)offset + (uint64_t)len);
    handle_unlock(handle);
    if (code != ERR_OK)
        reply_code(req, code);
    else
        commit_through(call_new(req, NULL), fi->fh, reply_allocated);
}
