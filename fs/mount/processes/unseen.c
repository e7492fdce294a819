#include "fs/mount/processes/unseen.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/fsuid.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "fs/mount/base/log.h"
#include "fs/mount/base/request_id.h"
#include "fs/mount/processes/process.h"
#include "proto/os/privileges.h"

/* --- the log and the count --- */

static const char *const warnings[UNSEEN_KINDS] = {
    [UNSEEN_PROCESS] = "a caller is in a pid namespace that this mount cannot see, so its files may be shown half "
                       "written, and fstat may not show the version that it reads; run pactfs in that namespace or "
                       "above it, with a matching /proc (docker: --pid host)",
    [UNSEEN_DESCRIPTORS] = "the open files of a caller cannot be seen, so its files may be shown half written, or "
                           "empty after a kill; give pactfs CAP_SYS_PTRACE",
    [UNSEEN_CALL] =
        "the system call of a caller cannot be seen, so its stat does not wait for a rewrite, its fstat and "
        "sendfile may show a newer version than read, and its chmod may use an old path; give pactfs "
        "CAP_SYS_PTRACE, and use a 64-bit program without io_uring",
    [UNSEEN_ANCESTORS] = "a caller has more ancestors than this mount follows, so its unlocks and new names may show "
                         "other files half written; start it from fewer nested processes",
};

static _Atomic uint64_t unseen_calls;

enum answer unseen_note(enum unseen kind)
{
    static _Atomic bool is_told[UNSEEN_KINDS];
    static _Thread_local uint64_t counted_request;
    if (!request_unique() || request_unique() != counted_request)
        atomic_fetch_add(&unseen_calls, 1);
    counted_request = request_unique();
    if (!atomic_exchange(&is_told[kind], true))
        log_line("%s", warnings[kind]);
    return ANSWER_UNKNOWN;
}

uint64_t unseen_count(void)
{
    return atomic_load(&unseen_calls);
}

/* --- what this process may see --- */

static pthread_once_t sight_once = PTHREAD_ONCE_INIT;
static bool may_trace;

static void find_sight(void)
{
    may_trace = privileges_may_trace();
}

bool unseen_can_show(pid_t pid)
{
    const bool has_own_proc = process_has_own_proc();
    if (pid <= 0 || !has_own_proc)
        (void)unseen_note(UNSEEN_PROCESS);
    return pid > 0 && has_own_proc;
}

bool unseen_may_trace(void)
{
    pthread_once(&sight_once, find_sight);
    return may_trace;
}

struct borrowed_ids ids_borrow(pid_t pid)
{
    struct process process;
    if (unseen_may_trace() || geteuid() != 0 || !process_read(pid, &process) ||
        (process.uid == 0 && process.gid == getegid()))
        return (struct borrowed_ids){0};
    struct borrowed_ids ids = {.is_borrowed = true, .parent = getppid()};
    prctl(PR_GET_PDEATHSIG, &ids.death_signal);
    setfsgid(process.gid);
    setfsuid(process.uid);
    return ids;
}

/* A change of ids resets two settings that the supervisor has made for its worker. */
void ids_return(struct borrowed_ids ids)
{
    if (!ids.is_borrowed)
        return;
    setfsuid(0);
    setfsgid(getegid());
    prctl(PR_SET_DUMPABLE, 0);
    if (ids.death_signal && (prctl(PR_SET_PDEATHSIG, ids.death_signal) != 0 || getppid() != ids.parent))
        kill(getpid(), ids.death_signal);
}
