/* kernel_can FEATURE - tests whether this kernel has a feature. The program begins a mount and reads the FUSE features
 * from the kernel's first request. A feature that is never listed there is tried. The exit status is 0 if the kernel
 * has the feature, 1 with a message if not, and 2 if the test was not possible. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { WAIT_MS = 60000, NOTIFY_PRUNE = 9, PROTOCOL_THAT_UNLINKS = 35, MOVE_BENEATH = 0x200 };
/* These are not flags of the kernel. */
#define COUNTS      (1ull << 55)
#define UNLINKS     (1ull << 56)
#define PRUNING     (1ull << 62)
#define BENEATH     (1ull << 61)
#define IDENTITIES  (1ull << 60)
#define TMPFILE     (1ull << 59)
#define NOSYMFOLLOW (1ull << 58)
#define INODES      (1ull << 57)

/* linux/fuse.h of Debian 12 does not know these yet: bits of the request's two flag words, and a notification. */
static const struct feature {
    const char *name, *missing;
    uint64_t flag;
} features[] = {
    {"descriptor_inodes", "fdinfo does not show the inode of a descriptor (Linux 5.14 does)", INODES},
    {"nosymfollow", "a mount cannot be made with nosymfollow (Linux 5.14 can)", NOSYMFOLLOW},
    {"unlinking_renames", "a rename takes no link from the file that it replaces (Linux 5.16 does)", UNLINKS},
    {"tmpfile", "FUSE has no O_TMPFILE (Linux 6.1 has)", TMPFILE},
    {"descriptor_counts", "/proc does not count the descriptors of a process (Linux 6.2 does)", COUNTS},
    {"shared_mappings", "files cannot be mapped shared (Linux 6.6 can)", 1ull << 36},
    {"resent_calls", "calls are not sent again to a new worker, so the mount ends with its worker (Linux 6.9 can)",
     1ull << 39},
    {"expiring_names", "a name cannot expire, so none are kept (Linux 6.5 can)", 1ull << 35},
    {"pruning", "it cannot be told to forget what is not in use (Linux 6.18 can)", PRUNING},
    {"mounting_beneath", "a mount cannot take the place of a dead one at once (Linux 6.5 can)", BENEATH},
    {"process_identities", "a process cannot be told from an earlier one with its number (Linux 6.9 can)", IDENTITIES},
};

static bool prunes_nothing(int fd)
{
    struct {
        struct fuse_out_header header;
        uint32_t count, padding;
        uint64_t spare;
    } notification = {.header = {sizeof notification, NOTIFY_PRUNE, 0}};
    return write(fd, &notification, sizeof notification) == (ssize_t)sizeof notification;
}

/* The flags are checked before the descriptors. */
static bool mounts_beneath(void)
{
    return syscall(SYS_move_mount, -1, "", -1, "", MOVE_BENEATH) != 0 && errno != EINVAL;
}

static ino_t identity_of(pid_t pid)
{
    struct stat attr = {0};
    const int fd = (int)syscall(SYS_pidfd_open, pid, 0);
    if (fd >= 0 && fstat(fd, &attr) == 0)
        close(fd);
    return attr.st_ino;
}

static bool shows_inodes(int fd)
{
    char line[64];
    bool shows = false;
    snprintf(line, sizeof line, "/proc/self/fdinfo/%d", fd);
    FILE *info = fopen(line, "re");
    while (info && fgets(line, sizeof line, info))
        shows |= strncmp(line, "ino:", 4) == 0;
    return info && fclose(info) == 0 && shows;
}

/* The mount is dead, so a kernel that asks the mount gives another error. */
static bool asks_for_tmpfile(const char *dir)
{
    return open(dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600) < 0 && errno != EOPNOTSUPP;
}

/* Newer kernels refuse every notification until their first request is answered. */
static bool answer(int fd, uint64_t unique)
{
    struct {
        struct fuse_out_header header;
        struct fuse_init_out init;
    } reply = {{sizeof reply, 0, unique}, {.major = FUSE_KERNEL_VERSION, .minor = FUSE_KERNEL_MINOR_VERSION}};
    return write(fd, &reply, sizeof reply) == (ssize_t)sizeof reply;
}

/* Stores the flags of the kernel's INIT request. Returns false if none came. Before Linux 5.17 the request lacks the
 * second word. */
static bool ask(const char *dir, uint64_t *flags)
{
    char options[64];
    struct {
        struct fuse_in_header header;
        struct fuse_init_in init;
        char more[FUSE_MIN_READ_BUFFER];
    } request = {0};
    int fd = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0", fd);
    if (fd < 0 || mount("kernel_can", dir, "fuse", 0, options) != 0) {
        perror("kernel_can");
        return false;
    }
    struct pollfd ready = {.fd = fd, .events = POLLIN};
    ssize_t len = poll(&ready, 1, WAIT_MS) == 1 ? read(fd, &request, sizeof request) : 0;
    bool begun =
        len > (ssize_t)sizeof request.header && request.header.opcode == FUSE_INIT && answer(fd, request.header.unique);
    *flags = request.init.flags | (uint64_t)request.init.flags2 << 32 | (prunes_nothing(fd) ? PRUNING : 0) |
             (mounts_beneath() ? BENEATH : 0) | (identity_of(getpid()) != identity_of(1) ? IDENTITIES : 0);
    *flags |= (shows_inodes(fd) ? INODES : 0) |
              (fsmount(-1, 0, MOUNT_ATTR_NOSYMFOLLOW) < 0 && errno != EINVAL ? NOSYMFOLLOW : 0);
    close(fd);
    *flags |= asks_for_tmpfile(dir) ? TMPFILE : 0;
    *flags |= request.init.minor >= PROTOCOL_THAT_UNLINKS ? UNLINKS : 0;
    struct stat links;
    *flags |= stat("/proc/self/fd", &links) == 0 && links.st_size > 0 ? COUNTS : 0;
    umount2(dir, MNT_DETACH);
    return begun;
}

int main(int argc, char **argv)
{
    char dir[] = "/tmp/pact-kernel-XXXXXX";
    const struct feature *feature = features, *end = features + sizeof features / sizeof *features;
    uint64_t flags;
    while (feature < end && (argc != 2 || strcmp(feature->name, argv[1]) != 0))
        feature++;
    if (feature == end || !mkdtemp(dir)) {
        fputs("usage: kernel_can FEATURE\n", stderr);
        for (feature = features; feature < end; feature++)
            puts(feature->name);
        return 2;
    }
    bool asked = ask(dir, &flags);
    rmdir(dir);
    if (!asked)
        return 2;
    if (flags & feature->flag)
        return 0;
    printf("%s\n", feature->missing);
    return 1;
}
