#include "fs/mount/worker/root_mount.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "fs/mount/base/kernel.h"
#include "fs/mount/worker/start.h"

/* Sets an option to a value, or sets a flag if value is NULL. */
static bool set_option(int context, const char *name, const char *value)
{
    return !fsconfig(context, value ? FSCONFIG_SET_STRING : FSCONFIG_SET_FLAG, name, value, 0);
}

/* Sets the same options that attach_session passes to libfuse. */
static bool configure(int context, const struct mount_options *options, int device)
{
    char fd[16], group[16];
    snprintf(fd, sizeof fd, "%d", device);
    snprintf(group, sizeof group, "%u", getgid());
    return set_option(context, "source", options->name) && set_option(context, "subtype", "pactfs") &&
           set_option(context, "fd", fd) && set_option(context, "rootmode", "40000") &&
           set_option(context, "user_id", "0") && set_option(context, "group_id", group) &&
           set_option(context, "default_permissions", NULL) && set_option(context, "allow_other", NULL);
}

/* Applies mount(8) flags: some are attributes of the mount, the others options of the file system. */
static bool configure_flags(int context, const char *const *flag, unsigned *attributes)
{
    for (; *flag; flag++) {
        const char *value = strchr(*flag, '=');
        char name[32];
        snprintf(name, sizeof name, "%.*s", (int)strcspn(*flag, "="), *flag);
        if (!strcmp(name, "noexec"))
            *attributes |= MOUNT_ATTR_NOEXEC;
        else if (!strcmp(name, "noatime"))
            *attributes |= MOUNT_ATTR_NOATIME;
        else if (!strcmp(name, MOUNT_NOSYMFOLLOW))
            *attributes |= MOUNT_ATTR_NOSYMFOLLOW;
        else if (!set_option(context, name, value ? value + 1 : NULL))
            return false;
    }
    return true;
}

/* Creates a detached mount. Returns its descriptor, or -1. The file system itself stays writable, for ghosts. */
static int mount_nowhere(const struct mount_options *options, int device)
{
    unsigned attributes = MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV | (options->read_only ? MOUNT_ATTR_RDONLY : 0u);
    int context = fsopen("fuse", FSOPEN_CLOEXEC), mount = -1;
    if (context < 0)
        return -1;
    if (configure(context, options, device) && configure_flags(context, options->flags, &attributes) &&
        !fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0))
        mount = fsmount(context, FSMOUNT_CLOEXEC, attributes);
    close(context);
    return mount;
}

/* The dead mount is named by a descriptor of its root, because the path may lead to another mount before we detach
 * it. */
static bool replace_mount(int dead, int mount)
{
    char path[32];
    if (move_mount(mount, "", dead, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH | MOVE_BENEATH))
        return false;
    snprintf(path, sizeof path, "/proc/self/fd/%d", dead);
    umount2(path, MNT_DETACH);
    return true;
}

static bool cover(int point, int mount)
{
    return !move_mount(mount, "", point, "", MOVE_MOUNT_F_EMPTY_PATH | MOVE_MOUNT_T_EMPTY_PATH);
}

static int mount_by(const struct mount_options *options, bool (*attach)(int point, int mount))
{
    int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    int point = open(options->mountpoint, O_PATH | O_CLOEXEC);
    int mount = device < 0 || point < 0 ? -1 : mount_nowhere(options, device);
    bool attached = mount >= 0 && attach(point, mount);
    if (mount >= 0)
        close(mount);
    if (point >= 0)
        close(point);
    if (attached || device < 0)
        return device;
    close(device);
    return -1;
}

int root_mount(const struct mount_options *options)
{
    return mount_by(options, cover);
}

int root_mount_instead(const struct mount_options *options)
{
    return mount_by(options, replace_mount);
}
