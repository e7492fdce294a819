#include "fs/mount/ops/ghost_route.h"

#include "fs/mount/base/inode_attr.h"
#include "fs/mount/cache/cache.h"
#include "fs/mount/events/ghost.h"
#include "fs/mount/events/ghost_exec.h"
#include "fs/mount/ops/common/rules.h"
#include "fs/mount/ops/ghost_answer.h"

static const struct fuse_lowlevel_ops *real;

/* Replies that the kernel may cache are sent inside the gate of cache.h. */
#define IN_GATE(answer)            (cache_begin_read(mount->cache), answer, cache_end_read(mount->cache))
/* The kernel holds the directory's lock until such a request is answered. */
#define LOCKING(directory, answer) (IN_GATE(cache_note_locked(mount->cache, znode_of(mount, directory))), answer)

#define ROUTE(op, answer, parameters, arguments)                                                                       \
    static void route_##op parameters                                                                                  \
    {                                                                                                                  \
        struct mount *mount = mount_of(req);                                                                           \
        if (mount_ghost(mount, req))                                                                                   \
            (answer);                                                                                                  \
        else                                                                                                           \
            real->op arguments;                                                                                        \
    }

ROUTE(lookup, IN_GATE(ghost_lookup(mount, req, parent, name)), (fuse_req_t req, fuse_ino_t parent, const char *name),
      (req, parent, name))
ROUTE(getattr, IN_GATE(ghost_getattr(mount, req, ino)), (fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi),
      (req, ino, fi))
ROUTE(setattr, ghost_setattr(mount, req, ino),
      (fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi),
      (req, ino, attr, to_set, fi))
ROUTE(create, LOCKING(parent, ghost_create(mount, req, parent, name, fi)),
      (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi),
      (req, parent, name, mode, fi))
ROUTE(mkdir, LOCKING(parent, ghost_mkdir(mount, req, parent, name)),
      (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode), (req, parent, name, mode))
ROUTE(mknod, LOCKING(parent, ghost_mknod(mount, req, parent, name, mode)),
      (fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t device),
      (req, parent, name, mode, device))
ROUTE(symlink, LOCKING(parent, ghost_symlink(mount, req, parent, name)),
      (fuse_req_t req, const char *target, fuse_ino_t parent, const char *name), (req, target, parent, name))
ROUTE(link, LOCKING(parent, ghost_link(mount, req, parent, name)),
      (fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name), (req, ino, parent, name))
ROUTE(unlink, LOCKING(parent, ghost_remove(mount, req, parent, name)),
      (fuse_req_t req, fuse_ino_t parent, const char *name), (req, parent, name))
ROUTE(rmdir, LOCKING(parent, ghost_remove(mount, req, parent, name)),
      (fuse_req_t req, fuse_ino_t parent, const char *name), (req, parent, name))
ROUTE(rename, LOCKING(to, ghost_rename(mount, req, parent, name)),
      (fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t to, const char *to_name, unsigned flags),
      (req, parent, name, to, to_name, flags))

static void route_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct mount *mount = mount_of(req);
    struct execs *execs = ghosts_execs(atomic_load(&mount->ghosts));
    if (mount_ghost(mount, req))
        ghost_open(mount, req, ino, fi);
    else if (execs)
        execs_open(execs, req, ino, fi, real->open);
    else
        real->open(req, ino, fi);
}

static void route_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct execs *execs = ghosts_execs(atomic_load(&mount_of(req)->ghosts));
    if (execs)
        execs_release(execs, ino, fi);
    real->release(req, ino, fi);
}

struct fuse_lowlevel_ops ghost_route(const struct fuse_lowlevel_ops *operations)
{
    struct fuse_lowlevel_ops routed = *operations;
    real = operations;
    routed.lookup = route_lookup;
    routed.getattr = route_getattr;
    routed.setattr = route_setattr;
    routed.open = route_open;
    routed.release = route_release;
    routed.create = route_create;
    routed.mkdir = route_mkdir;
    routed.mknod = route_mknod;
    routed.symlink = route_symlink;
    routed.link = route_link;
    routed.unlink = route_unlink;
    routed.rmdir = route_rmdir;
    routed.rename = route_rename;
    return routed;
}
