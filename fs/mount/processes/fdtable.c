#include "fs/mount/processes/fdtable.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include <utlist.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/processes/link_lookup.h"
#include "fs/mount/processes/process.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/descriptors.h"

struct fdtable {
    struct fdtable *prev, *next; /* A search reads only these and the pid, so they share a cache line. */
    pid_t pid;
    int pidfd; /* -1 if there is no such process, or if it has ended. */
    uint64_t identity;
    int directory, links, statm; /* fdinfo, fd and statm in /proc/PID, each -1 if it is not open. */
    bool is_refused;
    int reserved; /* The last result of fdtable_reserved, and fdtable_count at that time. */
    unsigned reserved_count;
    size_t read, taken; /* How many bytes of `entries` were read, and how many of those are used. */
    /* The buffer is small because the kernel makes an inode for each entry that it lists, and the first entries are
     * usually enough. */
    _Alignas(struct dirent64) char entries[512];
    struct {
        int fd, file; /* a descriptor of the process, and its open fdinfo file */
    } infos[LIMIT_KEPT_INFOS];
    size_t opened; /* How many were ever opened. A new one replaces the oldest. */
};

struct fdtables {
    struct mutex lock;
    struct fdtable *kept; /* The most recently used comes first. */
    unsigned count;
    size_t descriptors, descriptors_max; /* How many of the mount's descriptors the kept tables hold, and may hold. */
    int loadavg;                         /* /proc/loadavg, or -1 */
};

struct fdtables *fdtables_new(void)
{
    struct fdtables *tables = mem_new(sizeof *tables);
    mutex_init(&tables->lock, RANK_FDTABLES);
    tables->descriptors_max = descriptors_for_proc();
    tables->loadavg = open("/proc/loadavg", O_RDONLY | O_CLOEXEC);
    return tables;
}

pid_t fdtables_newest_pid(const struct fdtables *tables)
{
    char text[128];
    const ssize_t len = pread(tables->loadavg, text, sizeof text - 1, 0);
    text[len > 0 ? len : 0] = 0;
    const char *last = strrchr(text, ' ');
    return last ? (pid_t)strtol(last, NULL, 10) : 0;
}

static void close_all(struct fdtable *list)
{
    struct fdtable *table, *next;
    DL_FOREACH_SAFE(list, table, next)
    {
        fdtable_close(table);
    }
}

void fdtables_free(struct fdtables *tables)
{
    close_all(tables->kept);
    if (tables->loadavg >= 0)
        close(tables->loadavg);
    mutex_destroy(&tables->lock);
    free(tables);
}

struct fdtable *fdtable_open(pid_t pid)
{
    struct fdtable *table = mem_new(sizeof *table);
    table->pid = pid;
    table->pidfd = pid > 0 ? process_open(pid) : -1;
    table->identity = table->pidfd >= 0 ? process_identity(table->pidfd) : 0;
    table->directory = table->links = table->statm = -1;
    return table;
}

void fdtable_close(struct fdtable *table)
{
    for (size_t i = 0; i < LIMIT_KEPT_INFOS && i < table->opened; i++)
        close(table->infos[i].file);
    const int files[] = {table->directory, table->links, table->statm, table->pidfd};
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        if (files[i] >= 0)
            close(files[i]);
    free(table);
}

/* The result cannot change while the table is kept, because nobody uses a kept table. */
static size_t count_descriptors(const struct fdtable *table)
{
    const int files = (table->pidfd >= 0) + (table->directory >= 0) + (table->links >= 0) + (table->statm >= 0);
    return (size_t)files + (size_t)number_min(table->opened, LIMIT_KEPT_INFOS);
}

/* The caller holds the lock. */
static void remove_kept(struct fdtables *tables, struct fdtable *table)
{
    DL_DELETE(tables->kept, table);
    tables->count--;
    tables->descriptors -= count_descriptors(table);
}

/* Takes the cached table of the process that has this pid now. Returns NULL if there is none. */
static struct fdtable *take_kept(struct fdtables *tables, pid_t pid)
{
    struct fdtable *table;
    mutex_lock(&tables->lock);
    DL_SEARCH_SCALAR(tables->kept, table, pid, pid);
    if (table)
        remove_kept(tables, table);
    mutex_unlock(&tables->lock);
    if (table && !process_ended(table->pidfd))
        return table;
    if (table)
        fdtable_close(table);
    return NULL;
}

struct fdtable *fdtables_take(struct fdtables *tables, pid_t pid)
{
    struct fdtable *table = take_kept(tables, pid);
    return table ? table : fdtable_open(pid);
}

/* A thread whose id is the pid of a living process is that process's first thread. */
struct fdtable *fdtables_take_of_thread(struct fdtables *tables, pid_t tid)
{
    struct fdtable *table = take_kept(tables, tid);
    return table ? table : fdtables_take(tables, process_of(tid));
}

void fdtables_put(struct fdtables *tables, struct fdtable *table)
{
    struct fdtable *evicted = NULL;
    if (table->pidfd < 0) {
        fdtable_close(table);
        return;
    }
    mutex_lock(&tables->lock);
    DL_PREPEND(tables->kept, table);
    tables->count++;
    tables->descriptors += count_descriptors(table);
    while (tables->kept && (tables->count > LIMIT_KEPT_TABLES || tables->descriptors > tables->descriptors_max)) {
        struct fdtable *oldest = tables->kept->prev;
        remove_kept(tables, oldest);
        DL_APPEND(evicted, oldest);
    }
    mutex_unlock(&tables->lock);
    close_all(evicted);
}

pid_t fdtable_pid(const struct fdtable *table)
{
    return table->pid;
}

uint64_t fdtable_identity(const struct fdtable *table)
{
    return table->identity;
}

/* Passes on the result of a system call. A process or a descriptor that is gone is no refusal. */
static int note_refusal(struct fdtable *table, int result)
{
    table->is_refused |= result < 0 && errno != ENOENT && errno != ESRCH;
    return result;
}

bool fdtable_take_refusal(struct fdtable *table)
{
    const bool is_refused = table->is_refused;
    table->is_refused = false;
    return is_refused;
}

/* Returns a file of /proc/PID that the table keeps in *file, or -1. With hidepid, /proc lacks a living process. */
static int kept_file(struct fdtable *table, int *file, const char *name, int flags)
{
    char path[64];
    if (*file >= 0 || table->pid <= 0)
        return *file;
    snprintf(path, sizeof path, "/proc/%d/%s", table->pid, name);
    *file = note_refusal(table, open(path, flags | O_CLOEXEC));
    table->is_refused |= *file < 0 && table->pidfd >= 0 && !process_ended(table->pidfd);
    return *file;
}

enum process_phase fdtable_phase(struct fdtable *table)
{
    char text[128];
    unsigned long size, code;
    const int statm = kept_file(table, &table->statm, "statm", O_RDONLY);
    const ssize_t len = statm < 0 ? 0 : pread(statm, text, sizeof text - 1, 0);
    text[len > 0 ? len : 0] = 0;
    if (sscanf(text, "%lu %*u %*u %lu", &size, &code) != 2 || !size)
        return PROCESS_ENDS;
    return code ? PROCESS_RUNS : PROCESS_EXECUTES;
}

static int info_directory(struct fdtable *table)
{
    return kept_file(table, &table->directory, "fdinfo", O_RDONLY | O_DIRECTORY);
}

void fdtable_seek(struct fdtable *table, int fd)
{
    enum { DOT_ENTRIES = 2 };
    table->read = table->taken = 0;
    if (info_directory(table) >= 0)
        lseek(table->directory, (off_t)fd + DOT_ENTRIES, SEEK_SET);
}

/* Returns NULL at the end. The kernel fills the buffer, so room for a further entry shows the end too. */
static const struct dirent64 *next_entry(struct fdtable *table)
{
    enum { ENTRY_BYTES_MAX = 32 };
    if (table->read && table->taken == table->read && table->read + ENTRY_BYTES_MAX <= sizeof table->entries)
        return NULL;
    if (table->taken == table->read) {
        ssize_t len = table->directory < 0 ? -1 : getdents64(table->directory, table->entries, sizeof table->entries);
        table->read = len < 0 ? 0 : (size_t)len;
        table->taken = 0;
    }
    if (!table->read)
        return NULL;
    const struct dirent64 *entry = (const void *)(table->entries + table->taken);
    table->taken += entry->d_reclen;
    return entry;
}

int fdtable_next(struct fdtable *table)
{
    const struct dirent64 *entry;
    while ((entry = next_entry(table)))
        if (entry->d_name[0] != '.')
            return atoi(entry->d_name);
    return -1;
}

unsigned fdtable_count(struct fdtable *table)
{
    struct stat links;
    const bool is_known = kept_file(table, &table->links, "fd", O_PATH) >= 0 && fstat(table->links, &links) == 0;
    return is_known ? (unsigned)links.st_size : 0;
}

static int first_from(struct fdtable *table, int fd)
{
    fdtable_seek(table, fd);
    return fdtable_next(table);
}

/* /proc counts the reserved number, but does not list it. A large table needs no listing if it has no gaps, or if it
 * looks as it did at the last open. */
int fdtable_reserved(struct fdtable *table, int *lowest)
{
    const unsigned count = fdtable_count(table);
    *lowest = 0;
    if (count > LIMIT_LOOKED_FILES && first_from(table, (int)count - 1) < 0)
        return *lowest = (int)count - 1;
    if (table->reserved > (int)LIMIT_LOOKED_FILES && count && count == table->reserved_count &&
        first_from(table, table->reserved) != table->reserved)
        return table->reserved;
    for (int fd = first_from(table, 0); fd == *lowest; fd = fdtable_next(table))
        ++*lowest;
    table->reserved_count = count;
    return table->reserved = *lowest;
}

/* Returns the descriptor's fdinfo file, which the table keeps, or -1. It can stay open: each read from its start
 * describes the descriptor that has the number at that time. */
static int find_info(struct fdtable *table, int fd)
{
    char name[16];
    for (size_t i = 0; i < LIMIT_KEPT_INFOS && i < table->opened; i++)
        if (table->infos[i].fd == fd)
            return table->infos[i].file;
    snprintf(name, sizeof name, "%d", fd);
    const int file =
        info_directory(table) >= 0 ? note_refusal(table, openat(table->directory, name, O_RDONLY | O_CLOEXEC)) : -1;
    if (file < 0)
        return -1;
    const size_t slot = table->opened % LIMIT_KEPT_INFOS;
    if (table->opened++ >= LIMIT_KEPT_INFOS)
        close(table->infos[slot].file);
    table->infos[slot].fd = fd;
    table->infos[slot].file = file;
    return file;
}

/* Returns the number that follows `name` in the text, or 0 if the name is missing. */
static uint64_t field(const char *text, const char *name, int base)
{
    const char *at = strstr(text, name);
    return at ? strtoull(at + strlen(name), NULL, base) : 0;
}

bool fdtable_info(struct fdtable *table, int fd, struct fdinfo *info)
{
    char text[4096];
    const int file = find_info(table, fd);
    const ssize_t len = file < 0 ? 0 : pread(file, text, sizeof text - 1, 0);
    text[len > 0 ? len : 0] = 0;
    *info = (struct fdinfo){field(text, "pos:", 10), field(text, "\nino:", 10), (int64_t)field(text, "flags:", 8),
                            (int64_t)field(text, "mnt_id:", 10), strstr(text, ": LEASE ") != NULL};
    return len > 0;
}

static bool process_runs(void *table)
{
    return fdtable_phase(table) == PROCESS_RUNS;
}

bool fdtable_find_inode(struct fdtable *table, int fd, struct fdinfo *info)
{
    return info->ino || link_lookup(table->pid, fd, process_runs, table, &info->ino) != ENOENT;
}

/* No filesystem gets a request for this. Another user's FUSE mount refuses it, so EACCES does not count as a refusal
 * by /proc. */
static bool follow_link(struct fdtable *table, int fd, struct statx *target)
{
    char name[16];
    snprintf(name, sizeof name, "%d", fd);
    return kept_file(table, &table->links, "fd", O_PATH) >= 0 &&
           statx(table->links, name, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE | STATX_INO, target) == 0;
}

static bool is_inode(const struct statx *target, uint64_t ino, dev_t device)
{
    return target->stx_ino == ino && makedev(target->stx_dev_major, target->stx_dev_minor) == device;
}

enum answer fdtable_is_on(struct fdtable *table, int fd, uint64_t ino, dev_t device, bool follows_link,
                          struct fdinfo *info)
{
    struct statx target;
    const bool is_followed = follows_link && follow_link(table, fd, &target);
    if (is_followed && !is_inode(&target, ino, device))
        return ANSWER_NO;
    if (!fdtable_info(table, fd, info))
        return ANSWER_NO;
    if (is_followed)
        return ANSWER_YES;
    if (!fdtable_find_inode(table, fd, info) || (info->ino && info->ino != ino))
        return ANSWER_NO;
    const dev_t its = process_mount_device(table->pid, info->mount_id);
    if (!info->ino)
        return its == device ? ANSWER_UNKNOWN : ANSWER_NO;
    return its ? answer_if(its == device) : ANSWER_UNKNOWN;
}

/* The process may use the number again at any time, so the opened file is checked too. */
int fdtable_open_inode(struct fdtable *table, int fd, uint64_t ino, dev_t device)
{
    char name[16];
    struct statx target;
    if (!follow_link(table, fd, &target) || !is_inode(&target, ino, device))
        return -1;
    snprintf(name, sizeof name, "%d", fd);
    const int opened = openat(table->links, name, O_PATH | O_CLOEXEC);
    if (opened < 0 ||
        (!statx(opened, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_INO, &target) && is_inode(&target, ino, device)))
        return opened;
    close(opened);
    return -1;
}

bool fdtable_is_socket(struct fdtable *table, int fd)
{
    struct statx target;
    return follow_link(table, fd, &target) && S_ISSOCK(target.stx_mode);
}
