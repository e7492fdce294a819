/* Finds the ancestors of callers. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/processes/fdtable.h"
#include "fs/mount/processes/inquiry.h"
#include "fs/mount/processes/process.h"
#include "fs/mount/processes/unseen.h"
#include "proto/os/clock.h"

enum {
    RECENT_THREADS = 256,
};

struct parentage {
    pid_t tid, pid, parent;
    uint64_t read_ms;
};

/* Callers share most ancestors, so a new caller usually costs one read of /proc. The pid is 0 if that fails. */
static struct parentage parentage_of(pid_t tid, uint64_t now_ms)
{
    static struct mutex lock = {PTHREAD_MUTEX_INITIALIZER, RANK_FAMILY};
    static struct parentage recent[RECENT_THREADS];
    struct parentage *slot = &recent[tid % RECENT_THREADS];
    struct process process;
    mutex_lock(&lock);
    struct parentage found = *slot;
    mutex_unlock(&lock);
    if (found.tid == tid && now_ms < found.read_ms + THREAD_TRUST_MS)
        return found;
    if (!process_read(tid, &process))
        return (struct parentage){0};
    found = (struct parentage){tid, process.pid, process.parent, now_ms};
    mutex_lock(&lock);
    *slot = found;
    mutex_unlock(&lock);
    return found;
}

void inquire_family(struct fdtables *tables, pid_t tid, struct family *family)
{
    const uint64_t now_ms = clock_ms();
    pid_t next = unseen_can_show(tid) ? tid : 0;
    *family = (struct family){.pids = {tid}, .newest_pid = fdtables_newest_pid(tables)};
    while (next > 0 && family->count < LIMIT_FAMILY) {
        const struct parentage parentage = parentage_of(next, now_ms);
        if (parentage.pid)
            family->pids[family->count++] = parentage.pid;
        next = parentage.parent;
    }
    if (family->count == LIMIT_FAMILY)
        (void)unseen_note(UNSEEN_ANCESTORS);
    if (!family->count && tid > 0) /* The thread has ended, and was most likely a whole process. */
        family->count = 1;
}

bool inquire_reaped(void *unused, int32_t pid)
{
    (void)unused;
    return kill(pid, 0) != 0 && errno == ESRCH;
}
