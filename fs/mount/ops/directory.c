/* Opens and lists directories. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_last.h"
#include "fs/mount/cache/unused.h"
#include "fs/mount/control/control.h"
#include "fs/mount/files/handle.h"
#include "fs/mount/files/listing.h"
#include "fs/mount/ops/close_to_open.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/common/subscribe.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/past/past.h"
#include "proto/base/memory.h"

static void list_children(struct mount *mount, const struct node *directory, struct listing *listing)
{
    struct node_stat stat;
    const struct node *node = node_first_child(directory);
    for (; node; node = node_next_sibling(node)) {
        node_stat(node, &stat);
        if (mount_visible(mount, &stat))
            listing_add(listing, node_name(node).at, inode_number(mount, &stat), inode_type(&stat));
    }
}

static void list_control(const struct mount *mount, uint64_t id, struct listing *listing)
{
    for (enum control kind = CONTROL_STAT; kind < CONTROL_END; kind++) {
        const char *name = control_name(mount, id, kind);
        if (name)
            listing_add(listing, name, control_ino(kind, id), kind == CONTROL_AT ? S_IFDIR : S_IFREG);
    }
}

static void list_moment(void *arg, const char *name, fuse_ino_t ino)
{
    listing_add(arg, name, ino, S_IFDIR);
}

/* Returns a listing of the directory's current names, or NULL if the directory is gone. */
static struct listing *list_directory(struct mount *mount, fuse_ino_t ino)
{
    uint64_t id = control_is(ino) ? control_id(ino) : znode_of(mount, ino);
    struct listing *listing = listing_new();
    struct node_stat stat = {0};
    const struct state *state = client_lock(mount->client);
    const struct node *directory = state_node(state, id);
    if (directory) {
        node_stat(directory, &stat);
        uint64_t up = id == mount->root ? id : stat.parent;
        listing_add(listing, ".", ino, S_IFDIR);
        listing_add(listing, "..", inode_of(mount, control_is(ino) ? id : up), S_IFDIR);
        if (!control_is(ino))
            list_children(mount, directory, listing);
    }
    client_unlock(mount->client);
    if (directory && control_is(ino) && control_kind(ino) == CONTROL_AT)
        pasts_each(mount->pasts, id, list_moment, listing);
    else if (directory && control_is(ino))
        list_control(mount, id, listing);
    if (directory)
        return listing;
    listing_free(listing);
    return NULL;
}

static void drop_handle(struct mount *mount, uint64_t fh)
{
    struct handle *handle = handle_lock(mount, fh);
    if (handle) {
        handle_drop(handle);
        handle_unlock(handle);
    }
}

/* Processes inside a removed directory can still open it, and find it empty. */
static void open_listed(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    struct node_stat stat;
    struct stat remains;
    int code = mount_stat(mount, control_is(ino) ? control_id(ino) : znode_of(mount, ino), &stat);
    inodes_used(mount->inodes, control_is(ino) ? control_id(ino) : znode_of(mount, ino));
    if (code == ERR_OK)
        code = access_check(req, &stat, R_OK);
    else if (!control_is(ino) && inode_remains(mount, ino, &remains))
        code = ERR_OK;
    struct handle *handle = code != ERR_OK ? NULL : handle_new(mount, ino, true);
    if (!handle) {
        reply_code(req, code != ERR_OK ? code : ERR_TOO_MANY);
        return;
    }
    fi->fh = handle->fh;
    if (fuse_reply_open(req, fi))
        drop_handle(mount, fi->fh);
}

static void open_held(struct call *call)
{
    open_listed(call->req, call->fi.fh, &call->fi);
}

static void open_names(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    uint64_t id = control_is(ino) ? control_id(ino) : znode_of(mount, ino);
    if (!control_is(ino))
        /* This precedes the reply, after which the caller may open the next directory. */
        unused_read_ahead(mount, id, fuse_req_ctx(req)->pid);
    if (control_is(ino) || !view_lacks(mount, id, NEED_NAMES))
        open_listed(req, ino, fi);
    else
        subscribe_submit(call_opening(subscribe_call(req, open_held), ino, fi), id, NEED_NAMES);
}

static void open_synced(struct call *call)
{
    open_names(call->req, call->fi.fh, &call->fi);
}

static void open_checked(struct call *call)
{
    struct opening *opening = call->copy;
    open_names(call->req, opening->ino, &opening->fi);
}

void op_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    if (mount_ghost(mount, req))
        open_listed(req, ino, fi);
    else if (mount->linearizable)
        call_sync(call_opening(subscribe_call(req, open_synced), ino, fi));
    else if (mount->close_to_open && !control_is(ino))
        close_to_open_sync(req, &(struct opening){.ino = ino, .fi = *fi}, znode_of(mount, ino), open_checked);
    else
        open_names(req, ino, fi);
}

void op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    struct handle *handle = handle_lock(mount, fi->fh);
    if (!handle || offset < 0) {
        reply_code(req, ERR_INVALID);
        if (handle)
            handle_unlock(handle);
        return;
    }
    if (!offset || !handle->listing) {
        listing_free(handle->listing);
        cache_begin_read(mount->cache);
        handle->listing = list_directory(mount, ino);
        cache_end_read(mount->cache);
    }
    char *buffer = mem_alloc(size);
    size_t len = handle->listing ? listing_pack(req, handle->listing, (size_t)offset, buffer, size) : 0;
    handle_unlock(handle);
    fuse_reply_buf(req, buffer, len);
    free(buffer);
}

void op_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    (void)ino;
    drop_handle(mount_of(req), fi->fh);
    reply_code(req, ERR_OK);
}
