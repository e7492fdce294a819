#include "fs/mount/ops/common/access.h"

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/stat.h>

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/files/file.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"

enum { BOTH_TIMES_NOW = FUSE_SET_ATTR_ATIME_NOW | FUSE_SET_ATTR_MTIME_NOW };

/* Avoids fuse_req_getgroups, which in libfuse 3.14 searches uninitialized memory. */
static bool in_group(const struct fuse_ctx *ctx, gid_t gid)
{
    return ctx->gid == gid || process_in_group(ctx->pid, gid);
}

static bool is_capable(const struct fuse_ctx *ctx, int capability, const struct node_stat *stat)
{
    return ctx->uid == 0 || process_is_capable(ctx->pid, capability, stat->uid, stat->gid);
}

static bool overrides_mode(const struct fuse_ctx *ctx, const struct node_stat *stat, int mask)
{
    const bool executes = (mask & X_OK) && stat->kind == KIND_FILE;
    if (executes && !(stat->mode & 0111))
        return false;
    return is_capable(ctx, CAP_DAC_OVERRIDE, stat) ||
           (!executes && !(mask & W_OK) && is_capable(ctx, CAP_DAC_READ_SEARCH, stat));
}

int access_allowed_for(const struct fuse_ctx *ctx, const struct node_stat *stat, int mask)
{
    unsigned bits = stat->mode;
    if (ctx->uid == 0)
        return overrides_mode(ctx, stat, mask) ? ERR_OK : ERR_ACCESS;
    if (ctx->uid == stat->uid)
        bits >>= 6;
    else if (in_group(ctx, stat->gid))
        bits >>= 3;
    return ((unsigned)mask & ~bits & 7) && !overrides_mode(ctx, stat, mask) ? ERR_ACCESS : ERR_OK;
}

/* Returns the stat with the buffered attributes that the caller sees. */
static struct node_stat as_staged(fuse_req_t req, const struct node_stat *stat)
{
    struct node_stat staged = *stat;
    if (stat->kind == KIND_FILE)
        files_show(mount_of(req), stat->id, &staged);
    return staged;
}

int access_allowed(fuse_req_t req, const struct node_stat *stat, int mask)
{
    const struct node_stat staged = as_staged(req, stat);
    return access_allowed_for(fuse_req_ctx(req), &staged, mask);
}

/* The kernel checks against the attributes it was last told. The caller may since have seen on this mount that they
 * have changed. */
static bool kernel_has_judged(fuse_req_t req, const struct node_stat *stat)
{
    const struct mount *mount = mount_of(req);
    return mount->kernel_permissions && inodes_told_access(mount->inodes, stat);
}

int access_check(fuse_req_t req, const struct node_stat *stat, int mask)
{
    return kernel_has_judged(req, stat) ? ERR_OK : access_allowed(req, stat, mask);
}

static bool owns(fuse_req_t req, const struct node_stat *stat)
{
    const struct fuse_ctx *ctx = fuse_req_ctx(req);
    struct node_stat staged = as_staged(req, stat);
    staged.gid = ctx->gid; /* The kernel does not ask here whether the group is mapped. */
    return ctx->uid == staged.uid || is_capable(ctx, CAP_FOWNER, &staged);
}

/* An owner may give a file to one of the owner's own groups. Only root may give it to another user. */
static bool may_give(fuse_req_t req, const struct node_stat *stat, const struct stat *attr, int to_set)
{
    const struct fuse_ctx *ctx = fuse_req_ctx(req);
    const bool user = (to_set & FUSE_SET_ATTR_UID) && attr->st_uid != stat->uid;
    const bool group = (to_set & FUSE_SET_ATTR_GID) && attr->st_gid != stat->gid && !in_group(ctx, attr->st_gid);
    return (ctx->uid == stat->uid && !user && !group) || is_capable(ctx, CAP_CHOWN, stat);
}

/* Returns whether the new mode is the kernel's own doing: it clears the set-ID bits when anybody writes to a file. */
static bool clears_set_id(fuse_req_t req, const struct node_stat *stat, const struct stat *attr, int to_set)
{
    struct mount *mount = mount_of(req);
    const mode_t mode = attr->st_mode & 07777;
    return mode != stat->mode && mode == written_without_set_id(stat->mode) &&
           ((to_set & FUSE_SET_ATTR_SIZE) || files_has_writers(mount->files, inode_of(mount, stat->id)));
}

/* Anybody who may write may set both times to now. Any other change of times is the owner's. */
static int check_times(fuse_req_t req, const struct node_stat *stat, int to_set)
{
    if (!(to_set & (BOTH_TIMES_NOW | FUSE_SET_ATTR_ATIME | FUSE_SET_ATTR_MTIME)) || owns(req, stat))
        return ERR_OK;
    return (to_set & BOTH_TIMES_NOW) == BOTH_TIMES_NOW ? access_allowed(req, stat, W_OK) : ERR_NOT_PERMITTED;
}

/* The kernel compares the caller with its cached owner, even if that is invalid. Another call may have told the kernel
 * the new owner since. Only the kernel knows the capabilities of a caller in another pid namespace. */
static bool may_be_former_owner(const struct fuse_ctx *ctx, const struct node_stat *stat, int to_set)
{
    const bool writer_may = (to_set & FUSE_SET_ATTR_SIZE) || (to_set & BOTH_TIMES_NOW) == BOTH_TIMES_NOW;
    return !writer_may && ctx->pid != 0 && ctx->uid != stat->uid;
}

int access_check_setattr(fuse_req_t req, const struct node_stat *stat, struct stat *attr, int to_set)
{
    const struct fuse_ctx *ctx = fuse_req_ctx(req);
    if (kernel_has_judged(req, stat) && !may_be_former_owner(ctx, stat, to_set))
        return ERR_OK;
    const struct node_stat staged = as_staged(req, stat);
    stat = &staged;
    if ((to_set & (FUSE_SET_ATTR_UID | FUSE_SET_ATTR_GID)) && !may_give(req, stat, attr, to_set))
        return ERR_NOT_PERMITTED;
    if ((to_set & FUSE_SET_ATTR_MODE) && !clears_set_id(req, stat, attr, to_set)) {
        if (!owns(req, stat))
            return ERR_NOT_PERMITTED;
        if ((attr->st_mode & S_ISGID) && !in_group(ctx, to_set & FUSE_SET_ATTR_GID ? attr->st_gid : stat->gid) &&
            !is_capable(ctx, CAP_FSETID, stat))
            attr->st_mode &= ~(mode_t)S_ISGID;
    }
    return to_set & FUSE_SET_ATTR_SIZE ? access_allowed(req, stat, W_OK) : check_times(req, stat, to_set);
}

int access_allowed_remove(fuse_req_t req, const struct node_stat *parent, const struct node_stat *child)
{
    int code = access_allowed(req, parent, W_OK | X_OK);
    if (code != ERR_OK || !(parent->mode & S_ISVTX))
        return code;
    const struct fuse_ctx *ctx = fuse_req_ctx(req);
    const struct node_stat staged = as_staged(req, child);
    return ctx->uid == parent->uid || ctx->uid == staged.uid || is_capable(ctx, CAP_FOWNER, &staged)
               ? ERR_OK
               : ERR_NOT_PERMITTED;
}

int access_of_flags(int flags)
{
    int mode = flags & O_ACCMODE;
    if (flags & OPENS_TO_EXECUTE)
        return X_OK;
    int mask = mode == O_WRONLY ? W_OK : mode == O_RDWR ? R_OK | W_OK : R_OK;
    return flags & O_TRUNC ? mask | W_OK : mask;
}
