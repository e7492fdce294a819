#include "fs/mount/base/kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"

enum { NOTIFY_PRUNE = 9, PROTOCOL_THAT_UNLINKS = 35, PROTOCOL_WITH_TMPFILE = 37, PIDFS_MAGIC = 0x50494446 };

static struct fuse_init_in kernel_offer(const struct mount *mount)
{
    struct fuse_init_in init;
    memcpy(&init, mount->handover->init + sizeof(struct fuse_in_header), sizeof init);
    return init;
}

bool kernel_unlinks_replaced(const struct mount *mount)
{
    return kernel_offer(mount).minor >= PROTOCOL_THAT_UNLINKS;
}

bool kernel_prune(const struct mount *mount, uint64_t *nodeids, size_t count)
{
    struct {
        struct fuse_out_header header;
        uint32_t count, padding;
        uint64_t spare;
    } head = {.header.error = NOTIFY_PRUNE, .count = (uint32_t)count};
    struct iovec parts[] = {{&head, sizeof head}, {.iov_len = count * sizeof *nodeids}};
    parts[1].iov_base = nodeids;
    head.header.len = (uint32_t)(parts[0].iov_len + parts[1].iov_len);
    return writev(mount->fuse_fd, parts, 2) >= 0 || errno != EINVAL;
}

static bool shows_descriptor_inodes(int device)
{
    char text[128];
    snprintf(text, sizeof text, "/proc/self/fdinfo/%d", device);
    const int fd = open(text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    const ssize_t len = read(fd, text, sizeof text);
    close(fd);
    return len > 0 && memmem(text, (size_t)len, "\nino:", strlen("\nino:")) != NULL;
}

static bool counts_descriptors(void)
{
    struct stat links;
    return stat("/proc/self/fd", &links) == 0 && links.st_size > 0;
}

static bool has_process_identities(void)
{
    struct statfs filesystem;
    const int fd = (int)syscall(SYS_pidfd_open, getpid(), 0);
    if (fd < 0)
        return false;
    const bool has = fstatfs(fd, &filesystem) == 0 && filesystem.f_type == PIDFS_MAGIC;
    close(fd);
    return has;
}

/* The calls for mounting check their flags before their descriptors. */
static bool knows_flag(int result)
{
    return result >= 0 || (errno != EINVAL && errno != ENOSYS);
}

struct kernel_lacks kernel_lacks(const struct mount *mount)
{
    struct kernel_lacks lacks = {""};
    const struct fuse_init_in init = kernel_offer(mount);
    const struct {
        const char *name;
        bool is_there;
    } features[] = {
        {"descriptor_inodes", shows_descriptor_inodes(mount->fuse_fd)},
        {"nosymfollow", knows_flag(fsmount(-1, 0, MOUNT_ATTR_NOSYMFOLLOW))},
        {"unlinking_renames", kernel_unlinks_replaced(mount)},
        {"tmpfile", init.minor >= PROTOCOL_WITH_TMPFILE},
        {"descriptor_counts", counts_descriptors()},
        {"expiring_names", mount->handover->expires_names},
        {"mounting_beneath", knows_flag(move_mount(-1, "", -1, "", MOVE_BENEATH))},
        {"shared_mappings", init.flags2 & DIRECT_IO_ALLOW_MMAP_IN_FLAGS2},
        {"resent_calls", mount->handover->resumable},
        {"process_identities", has_process_identities()},
        {"pruning", kernel_prune(mount, NULL, 0)},
    };
    for (size_t i = 0, len = 0; i < sizeof features / sizeof *features; i++)
        if (!features[i].is_there)
            len += (size_t)snprintf(lacks.names + len, sizeof lacks.names - len, " %s", features[i].name);
    return lacks;
}
