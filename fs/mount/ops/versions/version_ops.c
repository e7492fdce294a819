#include "fs/mount/ops/versions/version_ops.h"
#include "fs/mount/locks/line.h"

#include <errno.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/inode_nodeid.h"
#include "fs/mount/cache/inode_path.h"
#include "fs/mount/control/control.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/ops/common/access.h"
#include "fs/mount/ops/common/attr.h"
#include "fs/mount/ops/common/park.h"
#include "fs/mount/ops/common/past_access.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/common/subscribe.h"
#include "fs/mount/ops/versions/ghost_version_answer.h"
#include "fs/mount/ops/versions/version_read.h"
#include "fs/mount/versions/version_settle.h"
#include "fs/mount/versions/versions.h"
#include "proto/os/clock.h"

static const struct fuse_lowlevel_ops *ordinary;

static void init_for_versions(void *arg, struct fuse_conn_info *conn)
{
    ordinary->init(arg, conn);
    /* Without an OPEN to refuse, O_TRUNC would empty the kernel's copy of a file. */
    conn->want &= ~(unsigned)FUSE_CAP_ATOMIC_O_TRUNC;
    conn->want |= conn->capable & FUSE_CAP_CACHE_SYMLINKS;
}

/* --- lookups --- */

static void reply_version(fuse_req_t req, const struct version *version, bool keeps_name)
{
    struct mount *mount = mount_of(req); /* The reply frees req. */
    struct fuse_entry_param entry = {.ino = version->ino,
                                     .attr_timeout = version->is_fixed ? VERSIONS_KEEP_S : 0,
                                     .entry_timeout = version->is_cached && keeps_name ? VERSIONS_KEEP_S : 0};
    inode_attr(mount, &version->stat, &entry.attr);
    if (send_reply_entry(req, &entry))
        versions_forget(mount->versions, version->ino, 1);
}

/* Returns whether the kernel may cache the name. With a limited key, another hard link can give or withdraw the right
 * to read the file, and the view learns that without a change. A program's name is cached only after its change is
 * announced. Otherwise the ghost would open the cached version for writing, and execve would fail with ETXTBSY
 * meanwhile. */
static bool may_keep_name(struct mount *mount, const struct node_stat *stat)
{
    struct client_info info = {0};
    const bool is_program = stat->kind == KIND_FILE && (stat->mode & (S_IXUSR | S_IXGRP | S_IXOTH));
    if (is_program && stat->change_zxid > atomic_load(&mount->handover->announced))
        return false;
    if (stat->names > 1)
        client_info(mount->client, &info);
    return !info.judged;
}

/* The caller is inside the gate, so a name that the view had a moment ago is still there. */
static const struct node *lock_name(struct mount *mount, uint64_t parent, const char *name)
{
    const struct state *state = client_lock(mount->client);
    return node_child(state, state_node(state, parent), name, strlen(name));
}

static void reply_file(fuse_req_t req, const char *name, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    struct version version;
    const bool found = versions_look_up(mount->versions, lock_name(mount, stat->parent, name), &version);
    client_unlock(mount->client);
    if (found)
        reply_version(req, &version, may_keep_name(mount, stat));
    else
        reply_code(req, ERR_TOO_MANY);
}

/* The attributes are not cached yet, because no invalidation reaches an inode that this reply creates (cache.c). A
 * directory's names are fetched for a process that will watch it. The lookup must not wait for them (versions.h). */
static void reply_unversioned(fuse_req_t req, const char *name, const struct node_stat *stat)
{
    struct mount *mount = mount_of(req);
    struct fuse_entry_param entry;
    inode_entry(mount, stat, &entry);
    inodes_found(mount->inodes, stat->id, fuse_req_ctx(req)->pid, stat->parent, name);
    if (versions_note_name(mount->versions, lock_name(mount, stat->parent, name)))
        entry.entry_timeout = VERSIONS_KEEP_S;
    client_unlock(mount->client);
    if (stat->partial && !mount->kernel_permissions)
        client_subscribe_ahead(mount->client, SUBSCRIBE_NAMES, stat->id);
    inode_reply(req, &entry, NULL);
}

static void look_up_listed(fuse_req_t req, uint64_t parent, const char *name)
{
    struct mount *mount = mount_of(req);
    struct node_stat stat;
    inodes_used(mount->inodes, parent);
    cache_begin_read(mount->cache);
    int code = mount_stat(mount, parent, &stat);
    if (code == ERR_OK)
        code = access_check(req, &stat, X_OK);
    if (code == ERR_OK && (!mount_child(mount, parent, name, &stat) || !mount_visible(mount, &stat)))
        code = ERR_NO_NODE;
    if (code != ERR_OK)
        reply_code(req, code);
    else if (stat.kind == KIND_DIRECTORY || stat.special)
        reply_unversioned(req, name, &stat);
    else
        reply_file(req, name, &stat);
    cache_end_read(mount->cache);
}

static void look_up_subscribed(struct call *call)
{
    look_up_listed(call->req, call->subscribed, call->copy);
}

static void look_up_name(fuse_req_t req, uint64_t parent, const char *name)
{
    ghosts_yield(atomic_load(&mount_of(req)->ghosts), fuse_req_ctx(req)->pid, parent, name);
    if (strlen(name) > LIMIT_NAME_BYTES) {
        reply_code(req, ERR_NAME_TOO_LONG);
    } else if (!view_lacks(mount_of(req), parent, NEED_NAMES)) {
        look_up_listed(req, parent, name);
    } else {
        subscribe_submit(call_with(subscribe_call(req, look_up_subscribed), name, strlen(name) + 1), parent,
                         NEED_NAMES);
    }
}

/* The text of a file in .pact changes without notice, so each lookup makes a version. */
static void look_up_control_file(fuse_req_t req, fuse_ino_t ino)
{
    struct mount *mount = mount_of(req);
    struct version version;
    struct stat attr;
    const int code = control_attr(mount, ino, &attr);
    if (code != ERR_OK) {
        reply_code(req, code);
        return;
    }
    const struct node_stat stat = {.id = ino,
                                   .kind = KIND_FILE,
                                   .mode = attr.st_mode & ALLPERMS,
                                   .uid = attr.st_uid,
                                   .gid = attr.st_gid,
                                   .size = (uint64_t)attr.st_size,
                                   .atime_ns = inode_ns(attr.st_atim),
                                   .mtime_ns = inode_ns(attr.st_mtim),
                                   .ctime_ns = inode_ns(attr.st_ctim)};
    if (versions_add_control(mount->versions, &stat, &version))
        reply_version(req, &version, false);
    else
        reply_code(req, ERR_TOO_MANY);
}

/* A mount with versions gets no OPEN, in which it could check the current rights to a past file. The past is therefore
 * closed to callers who need that check. */
static void look_up_virtual(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    const enum control directory = control_is(parent) ? control_kind(parent) : CONTROL_NONE;
    const enum control kind =
        directory == CONTROL_DIRECTORY ? control_named(mount_of(req), control_id(parent), name) : CONTROL_NONE;
    if (kind != CONTROL_NONE && kind != CONTROL_AT)
        look_up_control_file(req, control_ino(kind, control_id(parent)));
    else if (directory != CONTROL_DIRECTORY && past_access_is_needed(req))
        reply_code(req, ERR_ACCESS);
    else
        ordinary->lookup(req, parent, name);
}

/* The kernel looks up "." to find a node by its file handle. A version that the kernel has forgotten is gone. */
static void look_up_any(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct mount *mount = mount_of(req);
    const bool is_dot = !strcmp(name, ".") || !strcmp(name, "..");
    if (mount_ghost(mount, req)) {
        if (!ghost_versions_look_up(mount, req, parent, name))
            ordinary->lookup(req, parent, name);
    } else if (version_is(parent)) {
        reply_inode_code(req, ERR_NO_NODE);
    } else if (control_is(parent) || past_is(parent)) {
        look_up_virtual(req, parent, name);
    } else if (is_dot || !strcmp(name, CONTROL_NAME)) {
        ordinary->lookup(req, parent, name);
    } else {
        look_up_name(req, znode_of(mount, parent), name);
    }
}

static void forget_one(fuse_req_t req, fuse_ino_t ino, uint64_t count)
{
    struct versions *versions = mount_of(req)->versions; /* The reply frees req. */
    if (version_is(ino))
        fuse_reply_none(req);
    else
        ordinary->forget(req, ino, count);
    versions_forget(versions, ino, count);
}

static void forget_many(fuse_req_t req, size_t count, struct fuse_forget_data *forgets)
{
    struct versions *versions = mount_of(req)->versions;
    size_t others = 0;
    for (size_t i = 0; i < count; i++)
        if (version_is(forgets[i].ino))
            versions_forget(versions, forgets[i].ino, forgets[i].nlookup);
        else
            forgets[others++] = forgets[i];
    ordinary->forget_multi(req, others, forgets);
    for (size_t i = 0; i < others; i++)
        versions_forget(versions, forgets[i].ino, forgets[i].nlookup);
}

/* --- attributes --- */

/* The attributes of a directory are invalidated as on any mount (cache.h). They only last longer. */
static void reply_unversioned_attr(fuse_req_t req, fuse_ino_t ino)
{
    struct mount *mount = mount_of(req);
    struct stat attr;
    double keep_s;
    cache_begin_read(mount->cache);
    const int code = lookup_attr(mount, req, ino, &attr, &keep_s);
    if (code == ERR_OK)
        send_reply_attr(req, &attr, keep_s > 0 ? VERSIONS_KEEP_S : 0);
    else
        reply_code(req, code);
    cache_end_read(mount->cache);
}

static void reply_subscribed_attr(struct call *call)
{
    reply_unversioned_attr(call->req, call->ino);
}

static void get_unversioned_attr(fuse_req_t req, fuse_ino_t ino)
{
    struct mount *mount = mount_of(req);
    if (!view_lacks(mount, znode_of(mount, ino), NEED_NAMES)) {
        reply_unversioned_attr(req, ino);
    } else {
        struct call *call = subscribe_call(req, reply_subscribed_attr);
        call->ino = ino;
        subscribe_submit(call, znode_of(mount, ino), NEED_ATTRIBUTES);
    }
}

/* A call that waits until the kernel has dropped the overdue names. */
struct settle_wait {
    struct parked parked;
    uint64_t ticket;
};

static uint64_t unsettled_until_ms(struct parked *parked)
{
    return versions_overdue_until_ms(parked->call->mount->versions, &((struct settle_wait *)parked)->ticket);
}

/* Prepares a wait without its call, and returns whether the wait is needed. */
static bool must_await_names(struct mount *mount, struct settle_wait *wait)
{
    *wait = (struct settle_wait){.parked = {.blocked_until_ms = unsettled_until_ms,
                                            .event = &mount->names_expired,
                                            .deadline_ms = UINT64_MAX,
                                            .stop_code = ERR_UNREACHABLE}};
    return versions_overdue_until_ms(mount->versions, &wait->ticket) > clock_ms();
}

static void get_settled_attr(struct call *call)
{
    get_unversioned_attr(call->req, call->ino);
}

static void get_attr_once_settled(fuse_req_t req, fuse_ino_t ino)
{
    struct settle_wait wait;
    if (!must_await_names(mount_of(req), &wait)) {
        get_unversioned_attr(req, ino);
        return;
    }
    wait.parked.call = call_new_resuming(req, get_settled_attr);
    wait.parked.call->ino = ino;
    park(&wait.parked, sizeof wait);
}

static void get_any_attr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    const bool is_ghost = mount_ghost(mount, req);
    if (version_is(ino) && is_ghost) {
        ghost_versions_attr(mount, req, ino);
    } else if (version_is(ino)) {
        version_getattr(req, ino);
    } else if (is_ghost || control_is(ino) || past_is(ino)) {
        ordinary->getattr(req, ino, fi);
    } else {
        get_attr_once_settled(req, ino);
    }
}

static void set_any_attr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    if (!mount_ghost(mount, req))
        reply_code(req, ERR_READ_ONLY);
    else if (version_is(ino))
        ghost_versions_attr(mount, req, ino);
    else
        ordinary->setattr(req, ino, attr, to_set, fi);
}

/* Returns the inode that a version belongs to on an ordinary mount. */
static fuse_ino_t ordinary_ino(fuse_req_t req, fuse_ino_t ino)
{
    struct version version;
    return versions_get(mount_of(req)->versions, ino, &version) ? version.stat.id : ino;
}

/* A version has rights of its own, and they outlive its znode. */
static void check_any_access(fuse_req_t req, fuse_ino_t ino, int mask)
{
    struct version version;
    if (versions_get(mount_of(req)->versions, ino, &version))
        reply_code(req, mask & W_OK ? ERR_READ_ONLY : access_allowed(req, &version.stat, mask));
    else
        ordinary->access(req, ino, mask);
}

static void stat_any_space(fuse_req_t req, fuse_ino_t ino)
{
    ordinary->statfs(req, ordinary_ino(req, ino));
}

/* The files in .pact have no extended attributes. */
static fuse_ino_t xattr_ino(fuse_req_t req, fuse_ino_t ino)
{
    const fuse_ino_t its = ordinary_ino(req, ino);
    return control_is(its) ? its : ino;
}

static void get_any_xattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
    ordinary->getxattr(req, xattr_ino(req, ino), name, size);
}

static void list_any_xattrs(fuse_req_t req, fuse_ino_t ino, size_t size)
{
    ordinary->listxattr(req, xattr_ino(req, ino), size);
}

/* --- content --- */

static void read_any(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi)
{
    if (past_is(ino))
        ordinary->read(req, ino, size, offset, fi);
    else
        version_read(req, ino, size, offset);
}

static void read_any_link(fuse_req_t req, fuse_ino_t ino)
{
    if (version_is(ino))
        version_readlink(req, ino);
    else
        ordinary->readlink(req, ino);
}

/* A user's own mount is not read-only in the kernel, so a file can be opened for writing there. The kernel then puts
 * the bytes into its cache before it asks, and may keep them after an error. So the name gets a new version before the
 * write returns. The pages can be dropped only after the reply, because the writer may hold one. */
static void refuse_write(fuse_req_t req, fuse_ino_t ino, const char *at, size_t len, off_t offset,
                         struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    (void)at, (void)len, (void)offset;
    const bool by_mapping = fi->writepage; /* Dropping a page would write it back again. */
    versions_retire(mount->versions, ino);
    versions_settle(mount->versions);
    reply_code(req, ERR_READ_ONLY);
    if (!by_mapping)
        fuse_lowlevel_notify_inval_inode(mount->session, ino, 0, 0);
}

/* --- sync --- */

static void reply_synced(struct call *call, const struct result *result)
{
    versions_end_sync(call->mount->versions, znode_of(call->mount, call->ino));
    call_reply_code(call, result);
}

static void end_sync_wait(struct parked *parked)
{
    versions_unpark_sync(parked->call->mount->versions);
}

/* Without default_permissions, no later path waits for overdue names. A sync of .pact locks no directory of the tree,
 * so that sync can wait instead. */
static void reply_once_settled(struct call *call)
{
    struct settle_wait wait;
    if (!must_await_names(call->mount, &wait)) {
        reply_code(call->req, ERR_OK);
        return;
    }
    wait.parked.call = call_new(call->req, call_reply_code);
    wait.parked.leave = end_sync_wait;
    versions_park_sync(call->mount->versions);
    park(&wait.parked, sizeof wait);
}

/* The kernel holds the directory's lock until the reply, and so blocks the invalidation of the directory's names. */
static void sync_any_directory(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
    if (control_is(ino) && !mount_of(req)->kernel_permissions) {
        call_sync(call_new_resuming(req, reply_once_settled));
        return;
    }
    if (control_is(ino) || past_is(ino)) {
        ordinary->fsyncdir(req, ino, datasync, fi);
        return;
    }
    struct call *call = call_new(req, reply_synced);
    call->ino = ino;
    versions_begin_sync(call->mount->versions, znode_of(call->mount, call->ino));
    call_sync(call);
}

/* --- requests with a fixed answer --- */

/* Only a file that a ghost has created is released. */
static void release_created(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    (void)ino, (void)fi;
    send_reply_err(req, 0);
}

/* After ENOSYS the kernel never sends OPEN or FLUSH again. */
static void refuse_for_good(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    (void)ino, (void)fi;
    send_reply_err(req, ENOSYS);
}

static void allocate_nothing(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t len,
                             struct fuse_file_info *fi)
{
    (void)ino, (void)mode, (void)offset, (void)len, (void)fi;
    send_reply_err(req, mount_ghost(mount_of(req), req) ? 0 : EROFS);
}

/* The mount never hears of a close, so it could not release a lock. */
static void refuse_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock)
{
    (void)ino, (void)fi, (void)lock;
    send_reply_err(req, ENOLCK);
}

static void refuse_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock, int sleep)
{
    (void)ino, (void)fi, (void)lock, (void)sleep;
    send_reply_err(req, ENOLCK);
}

static void refuse_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int op)
{
    struct version version;
    (void)fi, (void)op;
    if (versions_get(mount_of(req)->versions, ino, &version) && control_is(version.stat.id) &&
        control_kind(version.stat.id) == CONTROL_TURN)
        line_log_refusal(mount_of(req), control_id(version.stat.id), "the mount is read-only");
    send_reply_err(req, ENOLCK);
}

/* Only ghosts find VERSIONS_DIRECTORY. */
static void unlink_any(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    if (parent == VERSIONS_DIRECTORY)
        reply_code(req, ERR_OK);
    else
        ordinary->unlink(req, parent, name);
}

static void rename_any(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to, const char *to_name,
                       unsigned flags)
{
    if (parent == VERSIONS_DIRECTORY)
        reply_code(req, ERR_OK);
    else
        ordinary->rename(req, parent, name, to, to_name, flags);
}

struct fuse_lowlevel_ops version_route(const struct fuse_lowlevel_ops *operations)
{
    struct fuse_lowlevel_ops routed = *operations;
    ordinary = operations;
    routed.init = init_for_versions;
    routed.lookup = look_up_any;
    routed.forget = forget_one;
    routed.forget_multi = forget_many;
    routed.getattr = get_any_attr;
    routed.setattr = set_any_attr;
    routed.access = check_any_access;
    routed.statfs = stat_any_space;
    routed.getxattr = get_any_xattr;
    routed.listxattr = list_any_xattrs;
    routed.read = read_any;
    routed.readlink = read_any_link;
    routed.open = refuse_for_good;
    routed.flush = refuse_for_good;
    routed.release = release_created;
    routed.fsync = operations->fsyncdir;
    routed.fsyncdir = sync_any_directory;
    routed.write = refuse_write;
    routed.fallocate = allocate_nothing;
    routed.getlk = refuse_getlk;
    routed.setlk = refuse_setlk;
    routed.flock = refuse_flock;
    routed.unlink = unlink_any;
    routed.rename = rename_any;
    return routed;
}
