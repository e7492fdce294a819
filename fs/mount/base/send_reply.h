/* send_reply.h - sends replies to the kernel. libfuse has no hook for replies, so they all pass here.
 *
 * Each function works like libfuse's fuse_reply_ function of the same suffix: it ends the request, and returns 0 or a
 * negative errno. Any thread may call them. */
#ifndef PACT_SEND_REPLY_H
#define PACT_SEND_REPLY_H

#define FUSE_USE_VERSION 314
#include <fuse_lowlevel.h>

struct mount;
struct kernel_request;

/* The worker's loop follows the replies (worker/loop.h). `after` gets the result of `before`. */
struct reply_hooks {
    struct kernel_request *(*before)(struct mount *mount, fuse_req_t req);
    void (*after)(struct mount *mount, struct kernel_request *request);
};

int send_reply_attr(fuse_req_t req, const struct stat *attr, double keep_s);
int send_reply_buf(fuse_req_t req, const char *at, size_t len);
int send_reply_create(fuse_req_t req, const struct fuse_entry_param *entry, const struct fuse_file_info *fi);
int send_reply_entry(fuse_req_t req, const struct fuse_entry_param *entry);
int send_reply_err(fuse_req_t req, int error);
int send_reply_ioctl(fuse_req_t req, int value, const void *at, size_t len);
int send_reply_lock(fuse_req_t req, const struct flock *lock);
int send_reply_open(fuse_req_t req, const struct fuse_file_info *fi);
int send_reply_readlink(fuse_req_t req, const char *target);
int send_reply_statfs(fuse_req_t req, const struct statvfs *figures);
int send_reply_write(fuse_req_t req, size_t len);
int send_reply_xattr(fuse_req_t req, size_t len);

#endif
