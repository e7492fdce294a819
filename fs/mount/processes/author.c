#include "fs/mount/processes/author.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/processes/process.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"

enum {
    RECENT_CALLERS = 32,
};

struct recent_caller {
    pid_t tid, pid;
    int comm; /* /proc/PID/comm, or -1. Reading it fails once the process has ended. */
    uint64_t opened_ms;
};

struct authors {
    struct mutex lock;
    struct recent_caller callers[RECENT_CALLERS]; /* indexed by tid % RECENT_CALLERS */
};

struct authors *authors_new(void)
{
    struct authors *authors = mem_new(sizeof *authors);
    mutex_init(&authors->lock, RANK_AUTHORS);
    for (size_t i = 0; i < RECENT_CALLERS; i++)
        authors->callers[i].comm = -1;
    return authors;
}

void authors_free(struct authors *authors)
{
    for (size_t i = 0; i < RECENT_CALLERS; i++)
        if (authors->callers[i].comm >= 0)
            close(authors->callers[i].comm);
    mutex_destroy(&authors->lock);
    free(authors);
}

static void open_caller(struct recent_caller *caller, pid_t tid)
{
    char path[32];
    const pid_t pid = process_of(tid);
    if (caller->comm >= 0)
        close(caller->comm);
    snprintf(path, sizeof path, "/proc/%d/comm", pid);
    *caller = (struct recent_caller){tid, pid, open(path, O_RDONLY | O_CLOEXEC), clock_ms()};
}

static bool read_command(const struct recent_caller *caller, struct author *author)
{
    const ssize_t len = pread(caller->comm, author->command, sizeof author->command, 0);
    author->command[len > 0 ? len - 1 : 0] = 0; /* This replaces the newline. */
    return len > 0;
}

struct author author_of(fuse_req_t req)
{
    const struct fuse_ctx *context = fuse_req_ctx(req);
    struct authors *authors = mount_of(req)->authors;
    struct author author = {.uid = context->uid, .pid = AUTHOR_PID_UNKNOWN};
    const pid_t tid = context->pid;
    if (tid <= 0)
        return author;
    struct recent_caller *caller = &authors->callers[tid % RECENT_CALLERS];
    mutex_lock(&authors->lock);
    const bool known = caller->tid == tid && (caller->pid == tid || clock_ms() - caller->opened_ms < THREAD_TRUST_MS);
    if (!known || !read_command(caller, &author)) {
        open_caller(caller, tid);
        read_command(caller, &author);
    }
    if (caller->pid)
        author.pid = (uint32_t)caller->pid;
    mutex_unlock(&authors->lock);
    return author;
}
