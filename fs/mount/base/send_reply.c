#include "fs/mount/base/send_reply.h"

#include "fs/mount/base/mount.h"

/* The reply frees the request, so the mount is read first. */
#define RETURN_BETWEEN_HOOKS(reply)                                                                                    \
    struct mount *mount = fuse_req_userdata(req);                                                                      \
    struct kernel_request *request = mount->reply_hooks.before(mount, req);                                            \
    const int result = reply;                                                                                          \
    mount->reply_hooks.after(mount, request);                                                                          \
    return result

int send_reply_attr(fuse_req_t req, const struct stat *attr, double keep_s)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_attr(req, attr, keep_s));
}

int send_reply_buf(fuse_req_t req, const char *at, size_t len)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_buf(req, at, len));
}

int send_reply_create(fuse_req_t req, const struct fuse_entry_param *entry, const struct fuse_file_info *fi)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_create(req, entry, fi));
}

int send_reply_entry(fuse_req_t req, const struct fuse_entry_param *entry)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_entry(req, entry));
}

int send_reply_err(fuse_req_t req, int error)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_err(req, error));
}

int send_reply_ioctl(fuse_req_t req, int value, const void *at, size_t len)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_ioctl(req, value, at, len));
}

int send_reply_lock(fuse_req_t req, const struct flock *lock)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_lock(req, lock));
}

int send_reply_open(fuse_req_t req, const struct fuse_file_info *fi)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_open(req, fi));
}

int send_reply_readlink(fuse_req_t req, const char *target)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_readlink(req, target));
}

int send_reply_statfs(fuse_req_t req, const struct statvfs *figures)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_statfs(req, figures));
}

int send_reply_write(fuse_req_t req, size_t len)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_write(req, len));
}

int send_reply_xattr(fuse_req_t req, size_t len)
{
    RETURN_BETWEEN_HOOKS(fuse_reply_xattr(req, len));
}
