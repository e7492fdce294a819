#include "fs/mount/base/send_reply.h"

#include "fs/mount/base/mount.h"

#define SEND_REPLY(kind, parameters, arguments)                                                                        \
    int send_reply_##kind parameters                                                                                   \
    {                                                                                                                  \
        struct mount *mount = fuse_req_userdata(req);                                                                  \
        struct kernel_request *request = mount->reply_hooks.before(mount, req);                                        \
        const int result = fuse_reply_##kind arguments;                                                                \
        mount->reply_hooks.after(mount, request);                                                                      \
        return result;                                                                                                 \
    }

SEND_REPLY(attr, (fuse_req_t req, const struct stat *attr, double keep_s), (req, attr, keep_s))
SEND_REPLY(buf, (fuse_req_t req, const char *at, size_t len), (req, at, len))
SEND_REPLY(create, (fuse_req_t req, const struct fuse_entry_param *entry, const struct fuse_file_info *fi),
           (req, entry, fi))
SEND_REPLY(entry, (fuse_req_t req, const struct fuse_entry_param *entry), (req, entry))
SEND_REPLY(err, (fuse_req_t req, int error), (req, error))
SEND_REPLY(ioctl, (fuse_req_t req, int value, const void *at, size_t len), (req, value, at, len))
SEND_REPLY(lock, (fuse_req_t req, const struct flock *lock), (req, lock))
SEND_REPLY(open, (fuse_req_t req, const struct fuse_file_info *fi), (req, fi))
SEND_REPLY(readlink, (fuse_req_t req, const char *target), (req, target))
SEND_REPLY(statfs, (fuse_req_t req, const struct statvfs *figures), (req, figures))
SEND_REPLY(write, (fuse_req_t req, size_t len), (req, len))
SEND_REPLY(xattr, (fuse_req_t req, size_t len), (req, len))
