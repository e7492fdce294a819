#include "fs/mount/worker/root_mount.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "fs/mount/base/kernel.h"
#include "fs/mount/worker/start.h"
#include "proto/os/mountinfo.h"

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

/* Closes `mount`, which may be -1. */
static bool attach_at(const char *mountpoint, int mount, bool (*attach)(int point, int mount))
{
    if (mount < 0)
        return false;
    const int point = open(mountpoint, O_PATH | O_CLOEXEC);
    const bool attached = point >= 0 && attach(point, mount);
    close(mount);
    if (point >= 0)
        close(point);
    return attached;
}

static int mount_by(const struct mount_options *options, bool (*attach)(int point, int mount))
{
    const int device = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    if (device < 0 || attach_at(options->mountpoint, mount_nowhere(options, device), attach))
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

/* --- the placeholder --- */

static bool has_placeholder(const char *mountpoint)
{
    struct mountinfo table;
    bool found = false;
    mountinfo_open(&table, 0);
    while (!found && mountinfo_next(&table))
        found = strcmp(table.point, mountpoint) == 0 && strcmp(table.source, MOUNT_PLACEHOLDER) == 0;
    mountinfo_close(&table);
    return found;
}

static bool replace_by_placeholder(const char *mountpoint)
{
    const int context = fsopen("tmpfs", FSOPEN_CLOEXEC);
    int mount = -1;
    if (context < 0)
        return false;
    if (set_option(context, "source", MOUNT_PLACEHOLDER) && set_option(context, "mode", "755") &&
        set_option(context, "size", "4k") && set_option(context, "ro", NULL) &&
        !fsconfig(context, FSCONFIG_CMD_CREATE, NULL, NULL, 0))
        mount = fsmount(context, FSMOUNT_CLOEXEC, MOUNT_ATTR_RDONLY | MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV);
    close(context);
    return attach_at(mountpoint, mount, replace_mount);
}

bool root_mount_placeholder(const char *mountpoint)
{
    if (has_placeholder(mountpoint))
        return true;
    if (mount_is_dead(mountpoint)) {
        if (replace_by_placeholder(mountpoint))
            return true;
        umount2(mountpoint, MNT_DETACH);
    }
    return mount(MOUNT_PLACEHOLDER, mountpoint, "tmpfs", MS_RDONLY | MS_NOSUID | MS_NODEV, "mode=755,size=4k") == 0;
}
