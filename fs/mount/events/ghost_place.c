#include "fs/mount/events/ghost_place.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/os/mountinfo.h"

/* How long the mount may outlive its last copy in another namespace. */
enum { LOOK_MS = 200 };

static bool is_of_device(int fd, dev_t device)
{
    struct statx stat;
    return !statx(fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, 0, &stat) &&
           makedev(stat.stx_dev_major, stat.stx_dev_minor) == device;
}

static bool has_mount_setattr(void)
{
    return mount_setattr(-1, "", 0, NULL, 0) == 0 || errno != ENOSYS;
}

/* The clone is private, or what others mount inside the mount would appear in it too. It is made writable because the
 * mount may be read-only. Before Linux 5.12 the clone has the original's attributes, which clone_in_child sets. */
static int clone_mount(const char *mountpoint, dev_t device)
{
    struct mount_attr private = {.attr_clr = MOUNT_ATTR_RDONLY, .propagation = MS_PRIVATE};
    int fd = open_tree(AT_FDCWD, mountpoint, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    if (fd < 0)
        return -1;
    if (is_of_device(fd, device) &&
        (!has_mount_setattr() || !mount_setattr(fd, "", AT_EMPTY_PATH, &private, sizeof private)))
        return fd;
    close(fd);
    return -1;
}

struct cloning {
    const char *mountpoint;
    dev_t device;
    int fd; /* The child replaces this descriptor with the clone's. */
};

/* Runs in a child of a process with threads, so it makes nothing but system calls. Returns the exit status. */
static int clone_in_child(void *arg)
{
    const struct cloning *cloning = arg;
    if (!has_mount_setattr()) {
        if (mount(NULL, cloning->mountpoint, NULL, MS_PRIVATE, NULL) != 0)
            return 1;
        /* A user's mount can have flags that must stay, but is writable already. */
        (void)mount(NULL, cloning->mountpoint, NULL, MS_REMOUNT | MS_BIND | MS_NOSUID | MS_NODEV, NULL);
    }
    const int fd = clone_mount(cloning->mountpoint, cloning->device);
    if (fd < 0)
        return 1;
    const bool passed = dup3(fd, cloning->fd, O_CLOEXEC) >= 0;
    close(fd);
    return !passed;
}

/* An ordinary user may clone a mount only in a user namespace, and a process with threads cannot enter one. So a child
 * makes the clone there. The child shares our descriptors, and the clone outlives the child's namespaces. */
static int clone_in_namespaces(const char *mountpoint, dev_t device, int namespaces)
{
    enum { STACK_BYTES = 256 * 1024 };
    struct cloning cloning = {mountpoint, device, open("/", O_PATH | O_CLOEXEC)};
    int status = 1;
    if (cloning.fd < 0)
        return -1;
    char *stack = mem_alloc(STACK_BYTES);
    const pid_t child = clone(clone_in_child, stack + STACK_BYTES, CLONE_FILES | namespaces, &cloning);
    while (child > 0 && waitpid(child, &status, __WALL) < 0 && errno == EINTR)
        ;
    free(stack);
    if (!status)
        return cloning.fd;
    close(cloning.fd);
    return -1;
}

int ghost_place_open(const char *mountpoint, dev_t device)
{
    if (geteuid() != 0)
        return clone_in_namespaces(mountpoint, device, CLONE_NEWUSER | CLONE_NEWNS);
    return has_mount_setattr() ? clone_mount(mountpoint, device) : clone_in_namespaces(mountpoint, device, CLONE_NEWNS);
}

enum sight { MOUNTED, NOT_MOUNTED, UNREADABLE };

/* The table is opened anew each time: a stream that is rewound may show what it has read before. */
static enum sight look_into_table(pid_t pid, dev_t device)
{
    struct mountinfo table;
    enum sight sight = mountinfo_open(&table, pid) ? NOT_MOUNTED : UNREADABLE;
    while (sight == NOT_MOUNTED && mountinfo_next(&table))
        if (table.device == device)
            sight = MOUNTED;
    mountinfo_close(&table);
    return sight;
}

/* Mount namespaces, by their inodes. */
struct namespaces {
    ino_t *list;
    size_t count;
};

static bool has_namespace(const struct namespaces *namespaces, ino_t ino)
{
    for (size_t i = 0; i < namespaces->count; i++)
        if (namespaces->list[i] == ino)
            return true;
    return false;
}

static void add_namespace(struct namespaces *namespaces, ino_t ino)
{
    namespaces->list = mem_grow(namespaces->list, (namespaces->count + 1) * sizeof ino);
    namespaces->list[namespaces->count++] = ino;
}

/* Returns whether the mount is in the process's namespace. Namespaces in `without` are skipped, and one that lacks the
 * mount is added to them. A process that has exited meanwhile proves nothing about its namespace. */
static bool is_copy_at(pid_t pid, dev_t device, struct namespaces *without)
{
    char path[64];
    struct stat namespace;
    snprintf(path, sizeof path, "/proc/%d/ns/mnt", pid);
    if (stat(path, &namespace) < 0 || has_namespace(without, namespace.st_ino))
        return false;
    enum sight sight = look_into_table(pid, device);
    if (sight == NOT_MOUNTED)
        add_namespace(without, namespace.st_ino);
    return sight == MOUNTED;
}

/* Finds a process whose namespace has the mount, trying the previous *holder first. Returns false if there is none. */
static bool find_copy(dev_t device, pid_t *holder)
{
    struct namespaces without = {0};
    const struct dirent *entry;
    if (*holder && look_into_table(*holder, device) == MOUNTED)
        return true;
    *holder = 0;
    DIR *processes = opendir("/proc");
    while (processes && !*holder && (entry = readdir(processes))) {
        const pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        if (pid > 0 && is_copy_at(pid, device, &without))
            *holder = pid;
    }
    if (processes)
        closedir(processes);
    free(without.list);
    return *holder;
}

/* Waits for a change or the timeout. Returns true if the caller must stop instead of looking again. */
static bool wait_for_change(struct pollfd *wait, nfds_t count, int timeout_ms)
{
    return (poll(wait, count, timeout_ms) < 0 && errno != EINTR) || wait[0].revents;
}

void ghost_place_wait(dev_t device, int stop)
{
    int table = open("/proc/self/mountinfo", O_RDONLY | O_CLOEXEC);
    struct pollfd wait[2] = {{.fd = stop, .events = POLLIN}, {.fd = table, .events = POLLPRI}};
    pid_t holder = 0;
    bool stopped = false;
    while (!stopped && (table < 0 || look_into_table(0, device) != NOT_MOUNTED))
        stopped = wait_for_change(wait, 2, -1);
    if (table >= 0)
        close(table);
    /* An open mount table would keep its namespace, and so the mount, alive. Other namespaces are therefore polled. */
    while (!stopped && find_copy(device, &holder))
        stopped = wait_for_change(wait, 1, LOOK_MS);
}
