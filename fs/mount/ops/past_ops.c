#include "fs/mount/ops/past_ops.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "fs/mount/base/control_ino.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/control/control.h"
#include "fs/mount/files/listing.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/past_access.h"
#include "fs/mount/past/past.h"
#include "proto/base/memory.h"

/* The kernel may cache attributes for this many seconds: a past never changes, but a key may be taken away. */
#define KEEP_S 1.0

static const struct fuse_lowlevel_ops *living;

/* --- nodes --- */

/* Gets the node of the call's inode. An inode from a previous worker may be unknown in this past. The function then
 * replies with an error and returns false. */
static bool get_told(const struct past_call *call, const struct past_tree *tree, struct query_item *item)
{
    const bool found = past_at(call->ino) < past_tree_names(tree);
    if (found)
        past_tree_get(tree, past_at(call->ino), item);
    else
        reply_inode_code(call->req, ERR_NO_NODE);
    return found;
}

/* Checks permissions if the kernel does not. */
static int check_access(fuse_req_t req, const struct query_item *item, int mask)
{
    return mount_of(req)->kernel_permissions ? ERR_OK : access_allowed(req, &item->node.stat, mask);
}

/* Returns a file's content. The text of a file in .pact may be stored in `room`. */
static struct bytes content_of(fuse_ino_t ino, const struct query_item *item, char room[CONTROL_TEXT_BYTES])
{
    const enum control kind = past_control(ino);
    if (kind == CONTROL_NONE || kind == CONTROL_DATA)
        return item->node.data;
    return (struct bytes){room, control_node_text(kind, item->node.policy, &item->node.stat, room)};
}

/* `ino` must belong to the same past as the call's inode. */
static void get_attr_of(const struct past_call *call, const struct past_tree *tree, fuse_ino_t ino, struct stat *attr)
{
    struct query_item item;
    struct stat directory;
    char room[CONTROL_TEXT_BYTES];
    past_tree_get(tree, past_at(ino), &item);
    inode_attr(mount_of(call->req), &item.node.stat, attr);
    if (past_control(ino)) {
        directory = *attr;
        const bool is_file = past_control(ino) != CONTROL_DIRECTORY;
        control_describe(past_control(ino), &directory, is_file ? content_of(ino, &item, room).len : 0, attr);
    }
    attr->st_ino = ino;
}

/* --- names and attributes --- */

static fuse_ino_t ino_at(const struct past_call *call, const struct past_tree *tree, uint32_t at)
{
    return past_sibling(call->ino, past_tree_node(tree, at));
}

/* Returns the name of a directory's entry `i`, or NULL after the last. "." and ".." come first. A .pact lists the
 * control files that describe the past znode. */
static const char *entry_at(const struct past_call *call, const struct past_tree *tree, uint64_t i, fuse_ino_t *ino)
{
    struct query_item item;
    uint32_t count;
    const uint32_t directory = past_at(call->ino), *children = past_tree_children(tree, directory, &count);
    const bool is_control = past_control(call->ino) != CONTROL_NONE;
    if (i < 2) {
        *ino = i == 0 ? call->ino : ino_at(call, tree, is_control ? directory : past_tree_parent(tree, directory));
        return i == 0 ? "." : "..";
    }
    if (is_control) {
        const enum control kind = i - 2 > CONTROL_DATA - CONTROL_STAT ? CONTROL_NONE : CONTROL_STAT + (unsigned)i - 2;
        *ino = past_control_ino(ino_at(call, tree, directory), kind);
        return kind ? control_name(mount_of(call->req), 0, kind) : NULL;
    }
    if (i - 2 >= count)
        return NULL;
    past_tree_get(tree, children[i - 2], &item);
    *ino = ino_at(call, tree, children[i - 2]);
    return item.node.name.at;
}

/* Returns the inode of call->name, or 0 if there is none. */
static fuse_ino_t find_name(const struct past_call *call, const struct past_tree *tree)
{
    fuse_ino_t ino = 0;
    const char *name = "";
    const bool is_dot = !strcmp(call->name, ".") || !strcmp(call->name, "..");
    if (is_dot || past_control(call->ino)) {
        for (uint64_t i = 0; name && strcmp(name, call->name) != 0; i++)
            name = entry_at(call, tree, i, &ino);
        return name ? ino : 0;
    }
    if (!strcmp(call->name, CONTROL_NAME))
        return past_control_ino(call->ino, CONTROL_DIRECTORY);
    const uint32_t at = past_tree_child(tree, past_at(call->ino), call->name);
    return at ? ino_at(call, tree, at) : 0;
}

/* No entry is cached. Each caller's lookup needs its own check (past_access.h), and a name such as -10m may mean
 * another moment next time. */
static void reply_name(const struct past_call *call, const struct past_tree *tree, fuse_ino_t ino)
{
    struct fuse_entry_param entry = {.attr_timeout = KEEP_S};
    get_attr_of(call, tree, ino, &entry.attr);
    entry.ino = entry.attr.st_ino;
    send_reply_entry(call->req, &entry);
}

static void answer_moment(const struct past_call *call, const struct past_tree *tree)
{
    reply_name(call, tree, past_sibling(call->ino, 0));
}

static void answer_lookup(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    if (!get_told(call, tree, &item))
        return;
    const int code = check_access(call->req, &item, X_OK);
    const fuse_ino_t ino = find_name(call, tree);
    if (code != ERR_OK || !ino)
        reply_code(call->req, code != ERR_OK ? code : ERR_NO_NODE);
    else
        reply_name(call, tree, ino);
}

static void answer_getattr(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    struct stat attr;
    if (!get_told(call, tree, &item))
        return;
    get_attr_of(call, tree, call->ino, &attr);
    send_reply_attr(call->req, &attr, KEEP_S);
}

static void answer_access(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    if (get_told(call, tree, &item))
        reply_code(call->req, call->mask & W_OK ? ERR_READ_ONLY : check_access(call->req, &item, call->mask));
}

static void answer_readlink(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    char target[LIMIT_PATH_BYTES + 1];
    if (!get_told(call, tree, &item))
        return;
    const size_t len = item.node.data.len < sizeof target ? item.node.data.len : sizeof target - 1;
    memcpy(target, item.node.data.at, len);
    target[len] = 0;
    send_reply_readlink(call->req, target);
}

/* --- contents --- */

static void answer_open(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    /* No handle is needed, because the inode identifies the content. */
    struct fuse_file_info fi = {.flags = call->mask};
    if (!get_told(call, tree, &item))
        return;
    int code = check_access(call->req, &item, R_OK);
    if (code == ERR_OK && !item.node.has_content) /* The key may see the name, but not the content. */
        code = ERR_ACCESS;
    if (code != ERR_OK)
        reply_code(call->req, code);
    else
        send_reply_open(call->req, &fi);
}

static void answer_read(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    char room[CONTROL_TEXT_BYTES];
    if (!get_told(call, tree, &item))
        return;
    const struct bytes data = content_of(call->ino, &item, room);
    const size_t from = (size_t)call->offset < data.len ? (size_t)call->offset : data.len;
    const size_t len = data.len - from < call->size ? data.len - from : call->size;
    send_reply_buf(call->req, (const char *)data.at + from, len);
}

/* Offsets are those of entry_at. */
static void answer_readdir(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    struct fuse_entry_param entry = {0};
    fuse_ino_t ino;
    if (!get_told(call, tree, &item))
        return;
    struct listing_reply reply = listing_reply_begin(call->req, call->is_plus, call->size);
    for (uint64_t i = (uint64_t)call->offset;; i++) {
        const char *name = entry_at(call, tree, i, &ino);
        if (!name || !listing_reply_fits(&reply, name))
            break;
        get_attr_of(call, tree, ino, &entry.attr);
        listing_reply_add(&reply, name, &entry, (off_t)(i + 1));
    }
    listing_reply_send(&reply);
}

/* --- extended attributes --- */

static void answer_getxattr(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    struct bytes name, value;
    if (!get_told(call, tree, &item))
        return;
    const int code = past_control(call->ino) ? ERR_NO_XATTR : check_access(call->req, &item, R_OK);
    for (struct bytes left = item.node.xattrs; code == ERR_OK && item_next_xattr(&left, &name, &value);) {
        if (bytes_are(name, call->name)) {
            reply_xattr(call->req, value.at, value.len, call->size);
            return;
        }
    }
    reply_code(call->req, code != ERR_OK ? code : ERR_NO_XATTR);
}

static void answer_listxattr(const struct past_call *call, const struct past_tree *tree)
{
    struct query_item item;
    struct bytes name, value;
    size_t len = 0;
    if (!get_told(call, tree, &item))
        return;
    char *names = mem_alloc(item.node.xattrs.len + 1);
    for (struct bytes left = item.node.xattrs; item_next_xattr(&left, &name, &value);) {
        /* The NUL fits, because each packed attribute also has length fields. */
        memcpy(names + len, name.at, name.len);
        names[len + name.len] = 0;
        len += name.len + 1;
    }
    const bool has_none = item.node.stat.kind == KIND_SYMLINK || item.node.stat.special || past_control(call->ino);
    reply_xattr(call->req, names, has_none ? 0 : len, call->size);
    free(names);
}

/* --- routes --- */

static void answer_call(const struct past_call *call)
{
    pasts_answer(mount_of(call->req)->pasts, call);
}

/* Makes the call check the current permission `mask`, unless its caller may read everything. */
static struct past_call *needing(int mask, struct past_call *call)
{
    call->needs = mask;
    call->check = past_access_is_needed(call->req) ? past_access_check : NULL;
    return call;
}

static void set_name(struct past_call *call, const char *name)
{
    memcpy(call->name, name, strnlen(name, LIMIT_NAME_BYTES));
}

static void route_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    const bool moment = control_is(parent) && control_kind(parent) == CONTROL_AT;
    struct past_call call = {.req = req, .ino = parent, .answer = moment ? answer_moment : answer_lookup};
    if (!moment && !past_is(parent)) {
        living->lookup(req, parent, name);
        return;
    }
    if (strlen(name) > LIMIT_NAME_BYTES) {
        reply_code(req, ERR_NAME_TOO_LONG);
        return;
    }
    set_name(&call, name);
    if (moment)
        pasts_look_up(mount_of(req)->pasts, control_id(parent), needing(0, &call));
    else
        answer_call(needing(X_OK, &call));
}

static void route_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (past_is(ino))
        answer_call(&(struct past_call){.req = req, .ino = ino, .answer = answer_getattr});
    else
        living->getattr(req, ino, fi);
}

static void route_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
    if (past_is(ino))
        answer_call(needing(mask & (R_OK | X_OK),
                            &(struct past_call){.req = req, .ino = ino, .answer = answer_access, .mask = mask}));
    else
        living->access(req, ino, mask);
}

static void route_readlink(fuse_req_t req, fuse_ino_t ino)
{
    if (past_is(ino))
        answer_call(&(struct past_call){.req = req, .ino = ino, .answer = answer_readlink});
    else
        living->readlink(req, ino);
}

static void route_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (!past_is(ino))
        living->open(req, ino, fi);
    else if ((fi->flags & O_ACCMODE) != O_RDONLY || (fi->flags & O_TRUNC))
        reply_code(req, ERR_READ_ONLY);
    else
        answer_call(needing(access_of_flags(fi->flags),
                            &(struct past_call){.req = req, .ino = ino, .answer = answer_open, .mask = fi->flags}));
}

static void route_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    if (past_is(ino))
        answer_call(needing(access_of_flags(fi->flags),
                            &(struct past_call){.req = req, .ino = ino, .answer = answer_open, .mask = fi->flags}));
    else
        living->opendir(req, ino, fi);
}

static void route_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    if (past_is(ino))
        answer_call(&(struct past_call){.req = req, .ino = ino, .answer = answer_read, .size = size, .offset = offset});
    else
        living->read(req, ino, size, offset, fi);
}

static void route_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    if (past_is(ino))
        answer_call(
            &(struct past_call){.req = req, .ino = ino, .answer = answer_readdir, .size = size, .offset = offset});
    else
        living->readdir(req, ino, size, offset, fi);
}

static void route_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    if (past_is(ino))
        answer_call(&(struct past_call){
            .req = req, .ino = ino, .answer = answer_readdir, .size = size, .offset = offset, .is_plus = true});
    else
        living->readdirplus(req, ino, size, offset, fi);
}

static void route_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    struct past_call call = {.req = req, .ino = ino, .answer = answer_getxattr, .size = size};
    if (past_is(ino)) {
        set_name(&call, name);
        answer_call(needing(R_OK, &call));
    } else {
        living->getxattr(req, ino, name, size);
    }
}

static void route_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
    if (past_is(ino))
        answer_call(&(struct past_call){.req = req, .ino = ino, .answer = answer_listxattr, .size = size});
    else
        living->listxattr(req, ino, size);
}

/* A past never changes, so every read lock is granted and write locks are refused. */
static void route_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op)
{
    if (past_is(ino))
        reply_code(req, op & LOCK_EX ? ERR_READ_ONLY : ERR_OK);
    else
        living->flock(req, ino, fi, op);
}

static void route_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock, int sleep)
{
    if (past_is(ino))
        reply_code(req, lock->l_type == F_WRLCK ? ERR_READ_ONLY : ERR_OK);
    else
        living->setlk(req, ino, fi, lock, sleep);
}

static void route_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock)
{
    if (past_is(ino))
        send_reply_lock(req, &(struct flock){.l_type = F_UNLCK});
    else
        living->getlk(req, ino, fi, lock);
}

/* On a past, the remaining requests reply with only a code. */
#define ROUTE(op, is_past, code, parameters, arguments)                                                                \
    static void route_##op parameters                                                                                  \
    {                                                                                                                  \
        if (is_past)                                                                                                   \
            reply_code(req, code);                                                                                     \
        else                                                                                                           \
            living->op arguments;                                                                                      \
    }

ROUTE(flush, past_is(ino), ERR_OK, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi), (req, ino, fi))
ROUTE(release, past_is(ino), ERR_OK, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi), (req, ino, fi))
ROUTE(releasedir, past_is(ino), ERR_OK, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi), (req, ino, fi))
ROUTE(fsync, past_is(ino), ERR_OK, (fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi),
      (req, ino, datasync, fi))
ROUTE(fsyncdir, past_is(ino), ERR_OK, (fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi),
      (req, ino, datasync, fi))
ROUTE(mkdir, past_is(parent), ERR_READ_ONLY, (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode),
      (req, parent, name, mode))
ROUTE(mknod, past_is(parent), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t device),
      (req, parent, name, mode, device))
ROUTE(symlink, past_is(parent), ERR_READ_ONLY,
      (fuse_req_t req, const char *target, fuse_ino_t parent, const char *name), (req, target, parent, name))
ROUTE(create, past_is(parent), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi),
      (req, parent, name, mode, fi))
ROUTE(unlink, past_is(parent), ERR_READ_ONLY, (fuse_req_t req, fuse_ino_t parent, const char *name),
      (req, parent, name))
ROUTE(rmdir, past_is(parent), ERR_READ_ONLY, (fuse_req_t req, fuse_ino_t parent, const char *name), (req, parent, name))
ROUTE(rename, past_is(parent) || past_is(to), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to, const char *to_name, unsigned flags),
      (req, parent, name, to, to_name, flags))
ROUTE(link, past_is(ino) || past_is(parent), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name), (req, ino, parent, name))
ROUTE(setattr, past_is(ino), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi),
      (req, ino, attr, to_set, fi))
ROUTE(setxattr, past_is(ino), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size, int flags),
      (req, ino, name, value, size, flags))
ROUTE(removexattr, past_is(ino), ERR_READ_ONLY, (fuse_req_t req, fuse_ino_t ino, const char *name), (req, ino, name))
ROUTE(write, past_is(ino), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t ino, const char *at, size_t len, off_t offset, struct fuse_file_info *fi),
      (req, ino, at, len, offset, fi))
ROUTE(fallocate, past_is(ino), ERR_READ_ONLY,
      (fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t len, struct fuse_file_info *fi),
      (req, ino, mode, offset, len, fi))

static void route_statfs(fuse_req_t req, fuse_ino_t ino)
{
    living->statfs(req, past_is(ino) ? FUSE_ROOT_ID : ino);
}

struct fuse_lowlevel_ops past_route(const struct fuse_lowlevel_ops *operations)
{
    struct fuse_lowlevel_ops routed = *operations;
    living = operations;
    routed.lookup = route_lookup;
    routed.getattr = route_getattr;
    routed.access = route_access;
    routed.readlink = route_readlink;
    routed.open = route_open;
    routed.opendir = route_opendir;
    routed.read = route_read;
    routed.readdir = route_readdir;
    routed.readdirplus = route_readdirplus;
    routed.getxattr = route_getxattr;
    routed.listxattr = route_listxattr;
    routed.flock = route_flock;
    routed.setlk = route_setlk;
    routed.getlk = route_getlk;
    routed.flush = route_flush;
    routed.release = route_release;
    routed.releasedir = route_releasedir;
    routed.fsync = route_fsync;
    routed.fsyncdir = route_fsyncdir;
    routed.mkdir = route_mkdir;
    routed.mknod = route_mknod;
    routed.symlink = route_symlink;
    routed.create = route_create;
    routed.unlink = route_unlink;
    routed.rmdir = route_rmdir;
    routed.rename = route_rename;
    routed.link = route_link;
    routed.setattr = route_setattr;
    routed.setxattr = route_setxattr;
    routed.removexattr = route_removexattr;
    routed.write = route_write;
    routed.fallocate = route_fallocate;
    routed.statfs = route_statfs;
    return routed;
}
