#include "fs/mount/processes/fdtable.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <utlist.h>

#include "fs/mount/base/log.h"
#include "fs/mount/processes/process.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"

struct fdtable {
    pid_t pid;
    int pidfd; /* -1 if there is no such process, or if it has ended. */
    uint64_t identity;
    int directory;      /* /proc/PID/fdinfo, or -1 if it is not open. */
    size_t read, taken; /* How many bytes of `entries` were read, and how many of those are used. */
    /* The buffer is small because the kernel makes an inode for each entry that it lists, and the first entries are
     * usually enough. */
    _Alignas(struct dirent64) char entries[512];
    struct {
        int fd, file; /* a descriptor of the process, and its open fdinfo file */
    } infos[LIMIT_KEPT_INFOS];
    size_t opened; /* How many were ever opened. A new one replaces the oldest. */
    struct fdtable *prev, *next;
};

struct fdtables {
    pthread_mutex_t lock;
    struct fdtable *kept; /* The most recently used comes first. */
    unsigned count;
    int loadavg; /* /proc/loadavg, or -1 */
};

struct fdtables *fdtables_new(void)
{
    struct fdtables *tables = mem_new(sizeof *tables);
    pthread_mutex_init(&tables->lock, NULL);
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

void fdtables_free(struct fdtables *tables)
{
    struct fdtable *table, *next;
    DL_FOREACH_SAFE(tables->kept, table, next)
    {
        fdtable_close(table);
    }
    if (tables->loadavg >= 0)
        close(tables->loadavg);
    pthread_mutex_destroy(&tables->lock);
    free(tables);
}

struct fdtable *fdtable_open(pid_t pid)
{
    struct fdtable *table = mem_new(sizeof *table);
    table->pid = pid;
    table->pidfd = pid > 0 ? process_open(pid) : -1;
    table->identity = table->pidfd >= 0 ? process_identity(table->pidfd) : 0;
    table->directory = -1;
    return table;
}

void fdtable_close(struct fdtable *table)
{
    for (size_t i = 0; i < LIMIT_KEPT_INFOS && i < table->opened; i++)
        close(table->infos[i].file);
    if (table->directory >= 0)
        close(table->directory);
    if (table->pidfd >= 0)
        close(table->pidfd);
    free(table);
}

/* Takes the cached table of the process that has this pid now. Returns NULL if there is none. */
static struct fdtable *take_kept(struct fdtables *tables, pid_t pid)
{
    struct fdtable *table;
    pthread_mutex_lock(&tables->lock);
    DL_SEARCH_SCALAR(tables->kept, table, pid, pid);
    if (table) {
        DL_DELETE(tables->kept, table);
        tables->count--;
    }
    pthread_mutex_unlock(&tables->lock);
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
    struct fdtable *last = NULL;
    if (table->pidfd < 0) {
        fdtable_close(table);
        return;
    }
    pthread_mutex_lock(&tables->lock);
    DL_PREPEND(tables->kept, table);
    if (++tables->count > LIMIT_KEPT_TABLES) {
        last = tables->kept->prev;
        DL_DELETE(tables->kept, last);
        tables->count--;
    }
    pthread_mutex_unlock(&tables->lock);
    if (last)
        fdtable_close(last);
}

pid_t fdtable_pid(const struct fdtable *table)
{
    return table->pid;
}

uint64_t fdtable_identity(const struct fdtable *table)
{
    return table->identity;
}

/* Warns once. Without access to a process's descriptors we cannot tell which close is its last, so its writes are
 * committed in pieces. */
static void tell_hidden(void)
{
    static atomic_flag told = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&told))
        log_line(
            "the open files of other users' processes cannot be seen: that needs CAP_SYS_PTRACE; a file may be shown "
            "half written");
}

void fdtable_rewind(struct fdtable *table)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/fdinfo", table->pid);
    table->read = table->taken = 0;
    if (table->directory >= 0)
        lseek(table->directory, 0, SEEK_SET);
    else
        table->directory = table->pid > 0 ? open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (table->directory < 0 && table->pid > 0 && errno == EACCES)
        tell_hidden();
}

/* NULL at the end. */
static const struct dirent64 *next_entry(struct fdtable *table)
{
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

/* Returns the descriptor's fdinfo file, which the table keeps, or -1. It can stay open: each read from its start
 * describes the descriptor that has the number at that time. */
static int find_info(struct fdtable *table, int fd)
{
    char name[16];
    for (size_t i = 0; i < LIMIT_KEPT_INFOS && i < table->opened; i++)
        if (table->infos[i].fd == fd)
            return table->infos[i].file;
    snprintf(name, sizeof name, "%d", fd);
    const int file = table->directory >= 0 ? openat(table->directory, name, O_RDONLY | O_CLOEXEC) : -1;
    if (file < 0)
        return -1;
    const size_t slot = table->opened % LIMIT_KEPT_INFOS;
    if (table->opened++ >= LIMIT_KEPT_INFOS)
        close(table->infos[slot].file);
    table->infos[slot].fd = fd;
    table->infos[slot].file = file;
    return file;
}

size_t fdtable_info(struct fdtable *table, int fd, char *to, size_t cap)
{
    const int info = find_info(table, fd);
    ssize_t len = info < 0 ? 0 : pread(info, to, cap - 1, 0);
    len = len < 0 ? 0 : len;
    to[len] = 0;
    return (size_t)len;
}
