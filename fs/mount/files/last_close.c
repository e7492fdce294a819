#include "fs/mount/files/last_close.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/process.h"
#include "proto/base/limits.h"

/* Returns the number that follows `name` in the text, or -1 if the name is missing. */
static int64_t field(const char *text, const char *name, int base)
{
    const char *at = strstr(text, name);
    return at ? strtoll(at + strlen(name), NULL, base) : -1;
}

enum opened_for { FOR_ANYTHING, FOR_WRITING };

/* Returns whether a descriptor is open on the inode. It avoids stat of /proc/PID/fd/N, which would wait for us while
 * the process closes descriptors in execve. The mount is checked last, because that reads the whole table of mounts.
 * `position` may be NULL. */
static bool is_open_on(struct fdtable *table, int fd, enum opened_for purpose, uint64_t ino, dev_t device,
                       uint64_t *position)
{
    char text[1024];
    if (!fdtable_info(table, fd, text, sizeof text))
        return false;
    const char *at = strstr(text, "ino:");
    if (!at || strtoull(at + 4, NULL, 10) != ino)
        return false;
    const int64_t flags = field(text, "flags:", 8);
    if (flags < 0 || (flags & O_PATH) || (purpose == FOR_WRITING && (flags & O_ACCMODE) == O_RDONLY))
        return false;
    if (!process_mount_is_on(fdtable_pid(table), field(text, "mnt_id:", 10), device))
        return false;
    if (position)
        *position = (uint64_t)field(text, "pos:", 10);
    return true;
}

static bool writes_to(struct fdtable *table, int fd, uint64_t ino, dev_t device)
{
    return is_open_on(table, fd, FOR_WRITING, ino, device, NULL);
}

bool writes_as_stderr(struct fdtable *table, uint64_t ino, dev_t device)
{
    fdtable_rewind(table);
    return writes_to(table, STDERR_FILENO, ino, device);
}

/* The distinct open files found so far in a process, with one descriptor of each. Beyond FILES_MAX, or if duplicates
 * cannot be recognised, every descriptor counts as a file. */
enum { FILES_MAX = 16, KIN_MAX = 64 };
struct open_files {
    pid_t pid;
    bool comparable;
    int list[FILES_MAX];
    unsigned count;
};

/* Returns whether the process has code mapped. It has none yet while execve closes its descriptors, and then it holds a
 * lock that kcmp needs until we answer. */
static bool has_code(pid_t pid)
{
    char text[256];
    unsigned long code;
    return process_file(pid, "statm", text, sizeof text) && sscanf(text, "%*u %*u %*u %lu", &code) == 1 && code > 0;
}

/* Returns the rank of the descriptor's open file. */
static unsigned count_file(struct open_files *files, int fd)
{
    if (files->count == 1)
        files->comparable = has_code(files->pid);
    for (unsigned i = 0; i < files->count && i < FILES_MAX && files->comparable; i++)
        if (syscall(SYS_kcmp, files->pid, files->pid, KCMP_FILE, fd, files->list[i]) == 0)
            return i;
    if (files->count < FILES_MAX)
        files->list[files->count] = fd;
    return files->count++;
}

bool descriptor_describe(pid_t pid, int fd, uint64_t ino, dev_t device, struct numbered *numbered)
{
    struct fdtable *table = fdtable_open(pid);
    struct open_files files = {.pid = pid};
    unsigned looked = 0;
    fdtable_rewind(table);
    const bool is_open = is_open_on(table, fd, FOR_ANYTHING, ino, device, &numbered->position);
    for (int each; is_open && looked < LIMIT_RANKED_FILES && (each = fdtable_next(table)) >= 0; looked++) {
        if (!is_open_on(table, each, FOR_ANYTHING, ino, device, NULL))
            continue;
        const unsigned rank = count_file(&files, each);
        numbered->rank = each == fd ? rank : numbered->rank;
        if (numbered->listed == NUMBERED_MAX)
            continue;
        numbered->list[numbered->listed].fd = each;
        numbered->list[numbered->listed++].rank = rank;
    }
    numbered->fd = fd;
    numbered->count = looked < LIMIT_RANKED_FILES ? files.count : 0;
    fdtable_close(table);
    return is_open;
}

/* Returns whether an ancestor has the same open file as the descriptor `fd` of the process. */
static bool is_inherited(pid_t pid, int fd, pid_t ancestor)
{
    if (!ancestor || !has_code(pid) || !has_code(ancestor))
        return false;
    struct fdtable *table = fdtable_open(ancestor);
    bool same = syscall(SYS_kcmp, pid, ancestor, KCMP_FILE, fd, fd) == 0;
    unsigned looked = 0;
    fdtable_rewind(table);
    for (int its; !same && looked < LIMIT_LOOKED_FILES && (its = fdtable_next(table)) >= 0; looked++)
        same = syscall(SYS_kcmp, pid, ancestor, KCMP_FILE, fd, its) == 0;
    fdtable_close(table);
    return same;
}

enum table { TABLE_EMPTY, TABLE_HARMLESS, TABLE_WRITES };

/* Returns whether a descriptor table is empty, harmless, or writes to the inode through more than the `others`.
 * With ino 0 it stops at the first descriptor. It looks only at the lowest LIMIT_LOOKED_FILES, which bounds the cost of
 * a close in a server with thousands. Shells and their children, which pass descriptors on, have few. */
static enum table look_at_table(struct fdtable *of, uint64_t ino, dev_t device, struct other_writers others)
{
    enum table table = TABLE_EMPTY;
    struct open_files files = {.pid = fdtable_pid(of)};
    unsigned looked = 0;
    fdtable_rewind(of);
    for (int fd; table != TABLE_WRITES && looked < LIMIT_LOOKED_FILES && (fd = fdtable_next(of)) >= 0; looked++) {
        if (ino && writes_to(of, fd, ino, device) && !is_inherited(files.pid, fd, others.ancestor))
            count_file(&files, fd);
        table = files.count > others.own ? TABLE_WRITES : TABLE_HARMLESS;
        if (!ino)
            break;
    }
    return table;
}

static enum table look_once(pid_t pid, uint64_t ino, dev_t device)
{
    struct fdtable *of = fdtable_open(pid);
    enum table table = look_at_table(of, ino, device, (struct other_writers){0});
    fdtable_close(of);
    return table;
}

/* --- descendants --- */

struct kin {
    uint64_t ino;
    dev_t device;
    unsigned left; /* how many more are looked at */
    struct pid_range among;
};

/* Process ids wrap around, and so may the range. */
static bool is_among(pid_t pid, struct pid_range range)
{
    return (uint32_t)(pid - range.after - 1) < (uint32_t)(range.newest - range.after);
}

static bool kin_writes(pid_t pid, struct kin *kin);

/* Returns whether a child of one thread, or a descendant of it, may write to the inode. /proc lists them as "PID PID
 * …". */
static bool children_write(int tasks, const char *tid, struct kin *kin)
{
    char path[300], text[4096];
    snprintf(path, sizeof path, "%s/children", tid);
    int fd = openat(tasks, path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
    if (fd >= 0)
        close(fd);
    if (len < 0)
        return errno != ENOENT || faccessat(tasks, tid, F_OK, 0) == 0; /* the thread has ended, or the kernel cannot */
    text[len] = 0;
    for (char *at = text, *end; strtol(at, &end, 10) > 0; at = end) {
        pid_t child = (pid_t)strtol(at, NULL, 10);
        if (!is_among(child, kin->among))
            continue;
        if (!kin->left-- || look_once(child, kin->ino, kin->device) == TABLE_WRITES || kin_writes(child, kin))
            return true;
    }
    return false;
}

static bool kin_writes(pid_t pid, struct kin *kin)
{
    char path[64];
    const struct dirent *entry;
    bool writes = false;
    snprintf(path, sizeof path, "/proc/%d/task", pid);
    DIR *tasks = opendir(path);
    if (!tasks)
        return false;
    while (!writes && (entry = readdir(tasks)))
        if (entry->d_name[0] != '.')
            writes = children_write(dirfd(tasks), entry->d_name, kin);
    closedir(tasks);
    return writes;
}

/* Returns whether the process may have a socket. A descriptor in transit through a socket shows in no table. */
static bool has_socket(pid_t pid)
{
    char path[64], target[16];
    const struct dirent *entry;
    bool has = false;
    snprintf(path, sizeof path, "/proc/%d/fd", pid);
    DIR *descriptors = opendir(path);
    if (!descriptors)
        return true;
    while (!has && (entry = readdir(descriptors)))
        has =
            readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target) > 7 && !strncmp(target, "socket:", 7);
    closedir(descriptors);
    return has;
}

bool closing_alone(pid_t opener, uint64_t ino, dev_t device)
{
    struct kin kin = {.ino = ino, .device = device, .left = KIN_MAX, .among = {0, INT32_MAX}};
    if (!opener || kin_writes(opener, &kin))
        return false;
    return kin.left == KIN_MAX || (has_code(opener) && !has_socket(opener)); /* /proc/PID/fd waits for an execve */
}

bool closing_leaves_heir(pid_t opener, pid_t flusher, struct pid_range started, uint64_t ino, dev_t device)
{
    struct kin kin = {.ino = ino, .device = device, .left = KIN_MAX, .among = started};
    char task[64];
    if (started.after == started.newest)
        return false;
    snprintf(task, sizeof task, "/proc/%d/task/%d", opener, flusher);
    return children_write(AT_FDCWD, task, &kin);
}

/* Whether a process is being killed. Its memory is gone first: statm reads zeros. Only then may `stat` be read:
 * before, in an execve that closes its descriptors, a lock that reading needs is held until we answer. SIGPIPE does not
 * count, because it is the ordinary end of a pipeline's writer. */
static bool is_being_killed(pid_t pid)
{
    char text[4096];
    if (!process_file(pid, "statm", text, sizeof text) || strncmp(text, "0 ", 2) != 0)
        return false;
    if (!process_file(pid, "stat", text, sizeof text))
        return false;
    const char *code = strrchr(text, ' '); /* the last field */
    const long number = code ? strtol(code, NULL, 10) & 0x7f : 0;
    return number && number != SIGPIPE;
}

bool closing_is_killed(pid_t flusher)
{
    return flusher > 0 && look_once(flusher, 0, 0) == TABLE_EMPTY && is_being_killed(flusher);
}

enum closing closing_judge(struct fdtable *opener, pid_t flusher, uint64_t ino, dev_t device,
                           struct other_writers others)
{
    enum table table = look_at_table(opener, ino, device, others);
    if (table == TABLE_WRITES)
        return CLOSING_NOT;
    if (flusher <= 0 || (flusher == fdtable_pid(opener) && table != TABLE_EMPTY))
        return CLOSING_COMMIT;
    return closing_is_killed(flusher) ? CLOSING_DISCARD : CLOSING_COMMIT;
}
