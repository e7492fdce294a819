#include "fs/mount/ops/common/caller.h"

#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>

#include "fs/mount/ops/common/access.h"
#include "fs/mount/processes/process.h"

enum {
    LOOKS = 100,
    LOOK_NS = 200 * 1000,
    ARGUMENTS = 6,
    /* These have one number on all architectures. Debian 12's headers lack them. */
    CALL_FCHMODAT2 = 452,
    CALL_SETXATTRAT = 463,
    CALL_REMOVEXATTRAT = 466,
};

struct system_call {
    long number;
    unsigned long long arguments[ARGUMENTS], stack;
};

/* The file has the call's number, its arguments and the stack pointer; or the word "running". */
static bool read_call(pid_t tid, struct system_call *call)
{
    char text[256], *at;
    for (int i = 0; i < LOOKS && process_file(tid, "syscall", text, sizeof text); i++) {
        call->number = strtol(text, &at, 10);
        if (at == text) {
            nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
            continue;
        }
        for (size_t j = 0; j < ARGUMENTS; j++)
            call->arguments[j] = strtoull(at, &at, 16);
        call->stack = strtoull(at, &at, 16);
        return true;
    }
    return false;
}

static bool has_path(const struct system_call *call)
{
    switch (call->number) {
#ifdef SYS_chmod /* Newer architectures have only the calls that end in "at". */
    case SYS_chmod:
    case SYS_chown:
    case SYS_lchown:
    case SYS_link:
    case SYS_utimes:
#endif
#ifdef SYS_utime
    case SYS_utime:
#endif
    case SYS_fchmodat:
    case CALL_FCHMODAT2:
    case SYS_fchownat:
    case SYS_linkat:
    case SYS_truncate:
#ifdef SYS_truncate64 /* 32-bit architectures */
    case SYS_truncate64:
#endif
#ifdef SYS_chown32
    case SYS_chown32:
    case SYS_lchown32:
#endif
    case SYS_setxattr:
    case SYS_lsetxattr:
    case SYS_removexattr:
    case SYS_lremovexattr:
        return true;
#ifdef SYS_futimesat
    case SYS_futimesat:
#endif
#ifdef SYS_utimensat_time64
    case SYS_utimensat_time64:
#endif
    case SYS_utimensat: /* futimens(3) passes no path */
        return call->arguments[1] != 0;
    case CALL_SETXATTRAT:
    case CALL_REMOVEXATTRAT:
        return !(call->arguments[2] & AT_EMPTY_PATH);
    default:
        return false;
    }
}

static bool makes_name(const struct system_call *call)
{
    switch (call->number) {
#ifdef SYS_mkdir
    case SYS_mkdir:
    case SYS_mknod:
    case SYS_symlink:
    case SYS_link:
#endif
    case SYS_mkdirat:
    case SYS_mknodat:
    case SYS_symlinkat:
    case SYS_linkat:
    case SYS_bind:
        return true;
    default:
        return false;
    }
}

/* A 32-bit program on a 64-bit kernel has other numbers for its calls. It is recognised by its low stack address. */
static bool read_native_call(pid_t tid, struct system_call *call)
{
    return read_call(tid, call) && (sizeof(long) == sizeof(uint32_t) || call->stack > UINT32_MAX);
}

enum caller_retry caller_retry(pid_t tid)
{
    struct system_call call;
    if (!read_native_call(tid, &call))
        return CALLER_UNKNOWN;
    return makes_name(&call) ? CALLER_FAILS : CALLER_RETRIES;
}

int caller_open_rights(pid_t tid)
{
    struct system_call call;
    if (!read_native_call(tid, &call))
        return -1;
    switch (call.number) {
#ifdef SYS_open
    case SYS_open:
        return access_of_flags((int)call.arguments[1]);
    case SYS_creat:
        return W_OK;
#endif
    case SYS_openat:
        return access_of_flags((int)call.arguments[2]);
    case SYS_openat2: /* The flags are in the caller's memory. */
        return R_OK | W_OK;
    case SYS_execve:
    case SYS_execveat:
        return X_OK;
    default:
        return 0;
    }
}

bool caller_follows_path(pid_t tid)
{
    struct system_call call;
    return read_native_call(tid, &call) && has_path(&call);
}

enum caller_stat caller_stats(pid_t tid, int *fd)
{
    struct system_call call;
    if (!read_native_call(tid, &call))
        return CALLER_STATS_UNKNOWN;
    *fd = (int)call.arguments[0];
    switch (call.number) {
#ifdef SYS_fstat64 /* 32-bit architectures */
    case SYS_fstat64:
#endif
    case SYS_fstat:
        return CALLER_STATS_DESCRIPTOR;
#ifdef SYS_newfstatat
    case SYS_newfstatat:
#else
    case SYS_fstatat64:
#endif
        return call.arguments[3] & AT_EMPTY_PATH ? CALLER_STATS_DESCRIPTOR : CALLER_STATS_PATH;
    case SYS_statx:
        return call.arguments[2] & AT_EMPTY_PATH ? CALLER_STATS_DESCRIPTOR : CALLER_STATS_PATH;
    default:
        return CALLER_STATS_PATH;
    }
}

bool caller_copies_pages(pid_t tid)
{
    struct system_call call;
    char text[2];
    if (!read_call(tid, &call))
        return process_file(tid, "syscall", text, sizeof text);
#ifdef SYS_sendfile64 /* 32-bit architectures */
    if (call.number == SYS_sendfile64)
        return true;
#endif
    return call.number == SYS_sendfile || call.number == SYS_splice || call.number == SYS_copy_file_range;
}
