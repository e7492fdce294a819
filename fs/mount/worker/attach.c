/* Sets up the FUSE session: the mount options, the capabilities that it asks for, and the table of handlers. */
#include "fs/mount/worker/attach.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <poll.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/events/path_units.h"
#include "fs/mount/ops/commit/announce.h"
#include "fs/mount/ops/commit/syncfs.h"
#include "fs/mount/ops/ghost_route.h"
#include "fs/mount/ops/ops.h"
#include "fs/mount/ops/past_ops.h"
#include "fs/mount/ops/txn/txn_file.h"
#include "fs/mount/ops/versions/version_ops.h"
#include "fs/mount/worker/inflow_route.h"
#include "fs/mount/worker/root_mount.h"
#include "fs/mount/worker/start.h"
#include "proto/os/mountinfo.h"

static void on_init(void *arg, struct fuse_conn_info *conn)
{
    (void)arg;
    /* libfuse wants READDIRPLUS if the session has a handler for it. */
    const unsigned plus = conn->want & (FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO);
    /* We do not ask for the writeback cache. Without asynchronous direct reads, io_uring would continue from the
     * beginning of a file once it reaches the end. */
    conn->want = conn->capable &
                 (plus | FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_EXPORT_SUPPORT | FUSE_CAP_ASYNC_READ | FUSE_CAP_ASYNC_DIO |
                  FUSE_CAP_AUTO_INVAL_DATA | FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS);
    conn->max_background = 64;
}

static void sync_directory_or_all(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi)
{
    if (fi->fh == SYNCFS_FH)
        op_syncfs(req);
    else
        op_fsyncdir(req, ino, datasync, fi);
}

static const struct fuse_lowlevel_ops operations = {
    .init = on_init,
    .lookup = op_lookup,
    .forget = op_forget,
    .forget_multi = op_forget_multi,
    .getattr = op_getattr,
    .setattr = op_setattr,
    .readlink = op_readlink,
    .mknod = op_mknod,
    .mkdir = op_mkdir,
    .unlink = op_unlink,
    .rmdir = op_rmdir,
    .symlink = op_symlink,
    .rename = op_rename,
    .link = op_link,
    .open = op_open,
    .read = op_read,
    .write = op_write,
    .flush = op_flush,
    .release = op_release,
    .fsync = op_fsync,
    .opendir = op_opendir,
    .readdir = op_readdir,
    .readdirplus = op_readdirplus,
    .releasedir = op_releasedir,
    .fsyncdir = sync_directory_or_all,
    .statfs = op_statfs,
    .setxattr = op_setxattr,
    .getxattr = op_getxattr,
    .listxattr = op_listxattr,
    .removexattr = op_removexattr,
    .access = op_access,
    .create = op_create,
    .fallocate = op_fallocate,
    .copy_file_range = op_copy_file_range,
    .getlk = op_getlk,
    .setlk = op_setlk,
    .flock = op_flock,
    .ioctl = op_ioctl,
};

/* Joins the options into the single list that libfuse takes. The caller frees it. Ghosts need a file system that is
 * rw in the kernel. Root can make the mount alone read-only (root_mount.h), which an ordinary user cannot do. */
static char *join_options(const struct mount_options *options)
{
    char name[1024], *list = NULL;
    bool root = geteuid() == 0;
    snprintf(name, sizeof name, "fsname=%s", options->name);
    int failed = fuse_opt_add_opt_escaped(&list, name) || fuse_opt_add_opt(&list, "subtype=pactfs,nosuid,nodev");
    if (root)
        failed |= fuse_opt_add_opt(&list, "allow_other,default_permissions");
    else if (options->read_only && !options->versioned)
        failed |= fuse_opt_add_opt(&list, "ro");
    for (const char *const *flag = options->flags; *flag; flag++)
        if (strcmp(*flag, MOUNT_NOSYMFOLLOW) != 0)
            failed |= fuse_opt_add_opt_escaped(&list, *flag);
    assert(!failed);
    return list;
}

/* Attributes in a listing help only a kernel that may cache them, and only if a lookup does nothing else. */
static bool lists_attributes(const struct mount_options *options)
{
    return geteuid() == 0 && !options->versioned && !options->linearizable && !options->close_to_open;
}

struct fuse_session *attach_session(const struct mount_options *options, struct mount *mount)
{
    char *list = join_options(options), *argv[] = {"pactfs", "-o", list, NULL};
    struct fuse_args args = FUSE_ARGS_INIT(3, argv);
    static struct fuse_lowlevel_ops announcing, transacting, living, ordinary, routed;
    announcing = announce_route(&operations);
    transacting = txn_route(&announcing);
    living = ghost_route(&transacting);
    ordinary = past_route(&living);
    routed = options->versioned ? version_route(&ordinary) : ordinary;
    if (!lists_attributes(options))
        routed.readdirplus = NULL;
    const struct fuse_lowlevel_ops admitting = inflow_route(&routed);
    struct fuse_session *session = fuse_session_new(&args, &admitting, sizeof admitting, mount);
    fuse_opt_free_args(&args);
    free(list);
    return session;
}

int attach_mounted(struct fuse_session *session, int device)
{
    char path[32];
    snprintf(path, sizeof path, "/dev/fd/%d", device);
    return fuse_session_mount(session, path);
}

dev_t attach_device(const char *mountpoint)
{
    struct mountinfo table;
    dev_t device = 0;
    mountinfo_open(&table, 0);
    while (mountinfo_next(&table))
        if (!strcmp(table.point, mountpoint))
            device = table.device; /* The last one is on top. */
    mountinfo_close(&table);
    return device;
}

static bool is_gone(const struct fuse_session *attached)
{
    struct pollfd look = {.fd = fuse_session_fd((struct fuse_session *)attached)};
    return poll(&look, 1, 0) == 1 && (look.revents & POLLERR);
}

/* Detaches a mount. Without root, only the setuid fusermount3 may do that. */
static void detach_lazily(const char *mountpoint)
{
    char *arguments[] = {"fusermount3", "-u", "-q", "-z", "--", (char *)mountpoint, NULL};
    pid_t child;
    if (geteuid() == 0)
        umount2(mountpoint, MNT_DETACH);
    else if (!posix_spawnp(&child, arguments[0], NULL, NULL, arguments, environ))
        waitpid(child, NULL, 0);
}

/* If our mount is gone, a new mount at the same place may have the same device number, so that is checked first. */
void attach_unmount(const struct fuse_session *session, const char *mountpoint, dev_t device)
{
    if (device && !is_gone(session) && attach_device(mountpoint) == device)
        detach_lazily(mountpoint);
}

bool mount_is_dead(const char *mountpoint)
{
    struct statfs statfs_of;
    return statfs(mountpoint, &statfs_of) && (errno == ENOTCONN || errno == ECONNABORTED);
}

bool mount_is_served(const char *mountpoint)
{
    return mountinfo_top(mountpoint) == MOUNTED_PACTFS && !mount_is_dead(mountpoint);
}

bool mount_would_stack(const struct mount_options *options)
{
    if (!(options->takeover || getenv("PACTFS_UNIT")) || !mount_is_served(options->mountpoint))
        return false;
    log_at(LOG_ERR, "another pactfs serves %s; after pactctl init or join, the unit to restart is pactfs@mnt-pact",
           options->mountpoint);
    return true;
}

/* libfuse 3.14 does not know nosymfollow, so a mount through libfuse is refused if it needs that flag. */
static int mount_anew(struct fuse_session *session, const struct mount_options *options)
{
    const int device = geteuid() == 0 ? root_mount(options) : -1, error = geteuid() == 0 ? errno : EPERM;
    if (device >= 0)
        return attach_mounted(session, device);
    for (const char *const *flag = options->flags; *flag; flag++) {
        if (strcmp(*flag, MOUNT_NOSYMFOLLOW) == 0) {
            fprintf(stderr, "pactfs: %s: %s\n", MOUNT_NOSYMFOLLOW, strerror(error));
            return -1;
        }
    }
    return fuse_session_mount(session, options->mountpoint);
}

/* Mounts in place of a dead mount or a placeholder. If the kernel cannot mount beneath it, the underlying directory
 * shows for a moment. */
static int mount_over_dead(struct fuse_session *session, const struct mount_options *options)
{
    int device = geteuid() == 0 ? root_mount_instead(options) : -1;
    if (device >= 0)
        return attach_mounted(session, device);
    detach_lazily(options->mountpoint);
    return mount_anew(session, options);
}

struct fuse_session *mount_attach(const struct mount_options *options)
{
    struct fuse_session *session = mount_would_stack(options) ? NULL : attach_session(options, NULL);
    if (!session)
        return NULL;
    bool dead = mount_is_dead(options->mountpoint) ||
                (geteuid() == 0 && !options->takeover && mountinfo_top(options->mountpoint) == MOUNTED_PLACEHOLDER);
    if (!(dead ? mount_over_dead(session, options) : mount_anew(session, options))) {
        options->handover->device = attach_device(options->mountpoint);
        return session;
    }
    fuse_session_destroy(session);
    return NULL;
}

/* A clone of the parent's mount has no mounts inside, so it shows the covered directory. On another FUSE file system,
 * which may be a pactfs, the change could wait or reach other hosts. */
void mount_alert_covered(const char *mountpoint)
{
    const char *name = strrchr(mountpoint, '/') + 1;
    char parent[PATH_MAX];
    struct statfs below;
    snprintf(parent, sizeof parent, "%.*s", (int)(name - mountpoint), mountpoint);
    const int clone = open_tree(AT_FDCWD, parent, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (clone < 0)
        return;
    const bool is_local = !fstatfs(clone, &below) && below.f_type != FUSE_SUPER_MAGIC;
    const int covered = is_local ? openat(clone, name, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (covered >= 0) {
        unlinkat(covered, PATH_UNITS_ALERT_NAME, AT_REMOVEDIR); /* A crash may have left it. */
        if (!mkdirat(covered, PATH_UNITS_ALERT_NAME, 0))
            unlinkat(covered, PATH_UNITS_ALERT_NAME, AT_REMOVEDIR);
        close(covered);
    }
    close(clone);
}

static bool is_adopted; /* libfuse does not know the path of such a mount, and so cannot unmount it. */

struct fuse_session *mount_adopt(const struct mount_options *options)
{
    struct fuse_session *session = attach_session(options, NULL);
    is_adopted = true;
    return session && !attach_mounted(session, options->device) ? session : NULL;
}

int mount_attached_device(struct fuse_session *attached)
{
    return fuse_session_fd(attached);
}

static struct fuse_session *volatile left;

/* libfuse frees a session only when it unmounts, and it unmounts by path, which by now may name what was below our
 * mount. If the mount is gone, libfuse only frees. The session of a mount that stays in use is kept until the process
 * exits. */
void mount_detach(struct fuse_session *attached, const struct mount_options *options, bool keep)
{
    bool root = geteuid() == 0;
    if ((root || is_adopted) && !keep)
        attach_unmount(attached, options->mountpoint, options->handover->device);
    if ((!root && !keep) || is_gone(attached)) {
        if (!is_adopted)
            fuse_session_unmount(attached);
        fuse_session_destroy(attached);
        return;
    }
    close(fuse_session_fd(attached));
    left = attached;
}
