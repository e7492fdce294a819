/* Searches the descendants of a process for a descriptor that they have got from that process. */
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"
#include "fs/mount/processes/unseen.h"

/* The processes to look at. Each adds its own children. */
struct heirs {
    pid_t pids[LIMIT_LOOKED_HEIRS];
    unsigned count;
    bool is_incomplete;
    struct pid_range started; /* Since the open. */
};

static void add_heir(struct heirs *heirs, pid_t pid)
{
    for (unsigned i = 0; i < heirs->count; i++)
        if (heirs->pids[i] == pid)
            return;
    if (heirs->count < LIMIT_LOOKED_HEIRS)
        heirs->pids[heirs->count++] = pid;
    else
        heirs->is_incomplete = true;
}

/* /proc lists the children of one thread as "PID PID …", unless the kernel was built without that file. */
static void add_children_of_thread(struct heirs *heirs, pid_t pid, pid_t tid, struct pid_range among)
{
    char path[64], *word = NULL;
    size_t room = 0;
    snprintf(path, sizeof path, "/proc/%d/task/%d/children", pid, tid);
    FILE *children = fopen(path, "re");
    if (!children) {
        heirs->is_incomplete |= errno != ENOENT || access("/proc/thread-self/children", F_OK) != 0;
        return;
    }
    while (!heirs->is_incomplete && getdelim(&word, &room, ' ', children) > 1) {
        const pid_t child = (pid_t)strtol(word, NULL, 10);
        if (pid_range_has(among, child))
            add_heir(heirs, child);
    }
    free(word);
    fclose(children);
}

/* Goes through the threads of the process, or through the new processes of the host if those are fewer. */
static void add_new_children(struct heirs *heirs, pid_t pid)
{
    enum { LINKS_WITHOUT_THREADS = 2 };
    const uint32_t started = pid_range_count(heirs->started);
    char path[64];
    struct stat threads;
    struct process process;
    snprintf(path, sizeof path, "/proc/%d/task", pid);
    if (!started || stat(path, &threads) != 0)
        return;
    if (started < threads.st_nlink - LINKS_WITHOUT_THREADS) {
        for (pid_t each = heirs->started.after + 1; each <= heirs->started.newest; each++)
            if (process_read(each, &process) && process.parent == pid)
                add_heir(heirs, process.pid);
        return;
    }
    DIR *tasks = opendir(path);
    for (const struct dirent *entry; tasks && (entry = readdir(tasks));)
        if (entry->d_name[0] != '.')
            add_children_of_thread(heirs, pid, (pid_t)strtol(entry->d_name, NULL, 10), heirs->started);
    if (tasks)
        closedir(tasks);
}

static enum answer any_holds(struct fdtables *tables, struct heirs *heirs, const struct sought_file *file)
{
    struct sought_file any = {.ino = file->ino, .device = file->device, .place = file->place, .last_seen = NO_NUMBER};
    bool is_hidden = false;
    for (unsigned i = 0; i < heirs->count; i++) {
        const enum answer holds = inquire_holds(tables, heirs->pids[i], 0, &any);
        if (holds == ANSWER_YES)
            return ANSWER_YES;
        is_hidden |= holds == ANSWER_UNKNOWN;
        add_new_children(heirs, heirs->pids[i]);
    }
    return is_hidden || heirs->is_incomplete ? ANSWER_UNKNOWN : ANSWER_NO;
}

enum answer inquire_heir(struct fdtables *tables, pid_t tid, const struct sought_file *file)
{
    struct heirs heirs = {.started = {file->place.newest_pid, fdtables_newest_pid(tables)}};
    if (!unseen_can_show(file->place.pid))
        return ANSWER_UNKNOWN;
    if (pid_range_count(heirs.started))
        add_children_of_thread(&heirs, file->place.pid, tid, heirs.started);
    return any_holds(tables, &heirs, file);
}

/* A descriptor in transit through a socket shows in no table. A program makes the socket to its workers early. */
static bool may_have_socket(struct fdtables *tables, pid_t pid)
{
    struct fdtable *table = fdtables_take(tables, pid);
    const struct borrowed_ids ids = ids_borrow(pid);
    bool may = fdtable_phase(table) != PROCESS_RUNS;
    unsigned looked = 0;
    fdtable_seek(table, 0);
    for (int fd; !may && looked < LIMIT_LOOKED_FILES && (fd = fdtable_next(table)) >= 0; looked++)
        may = fdtable_is_socket(table, fd);
    (void)fdtable_take_refusal(table);
    ids_return(ids);
    fdtables_put(tables, table);
    return may;
}

/* After the opener's close, the descriptor may be anywhere. An older child can have got it only through a socket. */
enum answer inquire_shared(struct fdtables *tables, pid_t tid, const struct sought_file *file)
{
    const pid_t opener = file->place.pid;
    struct heirs heirs = {.started = {file->place.newest_pid, fdtables_newest_pid(tables)}};
    if (!unseen_can_show(opener) || !tid)
        return ANSWER_UNKNOWN;
    add_new_children(&heirs, opener);
    add_children_of_thread(&heirs, opener, opener, (struct pid_range){0});
    if (tid != opener)
        add_children_of_thread(&heirs, opener, tid, (struct pid_range){0});
    if (heirs.count && may_have_socket(tables, opener))
        return ANSWER_UNKNOWN;
    return any_holds(tables, &heirs, file);
}
