#include "fs/mount/worker/inflow_route.h"

#include "fs/mount/worker/serving.h"

static const struct fuse_lowlevel_ops *handlers;

/* Each request that gets a reply, with its handler's parameters and arguments. */
#define REQUESTS(X)                                                                                                    \
    X(lookup, (fuse_req_t req, fuse_ino_t parent, const char *name), (req, parent, name))                              \
    X(getattr, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi), (req, ino, fi))                           \
    X(setattr, (fuse_req_t req, fuse_ino_t ino, struct stat * attr, int to_set, struct fuse_file_info *fi),            \
      (req, ino, attr, to_set, fi))                                                                                    \
    X(readlink, (fuse_req_t req, fuse_ino_t ino), (req, ino))                                                          \
    X(mknod, (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t device),                         \
      (req, parent, name, mode, device))                                                                               \
    X(mkdir, (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode), (req, parent, name, mode))            \
    X(unlink, (fuse_req_t req, fuse_ino_t parent, const char *name), (req, parent, name))                              \
    X(rmdir, (fuse_req_t req, fuse_ino_t parent, const char *name), (req, parent, name))                               \
    X(symlink, (fuse_req_t req, const char *target, fuse_ino_t parent, const char *name), (req, target, parent, name)) \
    X(rename,                                                                                                          \
      (fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to, const char *to_name, unsigned flags),       \
      (req, parent, name, to, to_name, flags))                                                                         \
    X(link, (fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name), (req, ino, parent, name))           \
    X(open, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi), (req, ino, fi))                              \
    X(read, (fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info * fi),                   \
      (req, ino, size, offset, fi))                                                                                    \
    X(write, (fuse_req_t req, fuse_ino_t ino, const char *at, size_t size, off_t offset, struct fuse_file_info *fi),   \
      (req, ino, at, size, offset, fi))                                                                                \
    X(flush, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi), (req, ino, fi))                             \
    X(release, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi), (req, ino, fi))                           \
    X(fsync, (fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi), (req, ino, datasync, fi))      \
    X(opendir, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi), (req, ino, fi))                           \
    X(readdir, (fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info * fi),                \
      (req, ino, size, offset, fi))                                                                                    \
    X(readdirplus, (fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info * fi),            \
      (req, ino, size, offset, fi))                                                                                    \
    X(releasedir, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi), (req, ino, fi))                        \
    X(fsyncdir, (fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi), (req, ino, datasync, fi))   \
    X(statfs, (fuse_req_t req, fuse_ino_t ino), (req, ino))                                                            \
    X(setxattr, (fuse_req_t req, fuse_ino_t ino, const char *name, const char *value, size_t size, int flags),         \
      (req, ino, name, value, size, flags))                                                                            \
    X(getxattr, (fuse_req_t req, fuse_ino_t ino, const char *name, size_t size), (req, ino, name, size))               \
    X(listxattr, (fuse_req_t req, fuse_ino_t ino, size_t size), (req, ino, size))                                      \
    X(removexattr, (fuse_req_t req, fuse_ino_t ino, const char *name), (req, ino, name))                               \
    X(access, (fuse_req_t req, fuse_ino_t ino, int mask), (req, ino, mask))                                            \
    X(create, (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi),           \
      (req, parent, name, mode, fi))                                                                                   \
    X(fallocate, (fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t len, struct fuse_file_info *fi),       \
      (req, ino, mode, offset, len, fi))                                                                               \
    X(copy_file_range,                                                                                                 \
      (fuse_req_t req, fuse_ino_t ino, off_t offset, struct fuse_file_info * fi, fuse_ino_t to, off_t to_offset,       \
       struct fuse_file_info * to_fi, size_t len, int flags),                                                          \
      (req, ino, offset, fi, to, to_offset, to_fi, len, flags))                                                        \
    X(getlk, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi, struct flock * lock), (req, ino, fi, lock))  \
    X(setlk, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi, struct flock * lock, int waits),             \
      (req, ino, fi, lock, waits))                                                                                     \
    X(flock, (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info * fi, int operation), (req, ino, fi, operation))   \
    X(ioctl,                                                                                                           \
      (fuse_req_t req, fuse_ino_t ino, unsigned command, void *arg, struct fuse_file_info *fi, unsigned flags,         \
       const void *in, size_t in_len, size_t out_len),                                                                 \
      (req, ino, command, arg, fi, flags, in, in_len, out_len))

#define DEFINE(op, parameters, arguments)                                                                              \
    static void admit_##op parameters                                                                                  \
    {                                                                                                                  \
        inflow_admit(((struct serving *)mount_of(req))->inflow, req);                                                  \
        handlers->op arguments;                                                                                        \
    }
REQUESTS(DEFINE)

struct fuse_lowlevel_ops inflow_route(const struct fuse_lowlevel_ops *operations)
{
    handlers = operations;
#define ENTRY(op, parameters, arguments) .op = operations->op ? admit_##op : NULL,
    return (struct fuse_lowlevel_ops){.init = operations->init,
                                      .forget = operations->forget,
                                      .forget_multi = operations->forget_multi,
                                      REQUESTS(ENTRY)};
}
