#include "fs/pactctl/tool/write_behind.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

enum {
    REST_FACTOR = 2,       /* A pause is this many times as long as the work before it. */
    REST_MAX_NS = 5000000, /* the longest pause */
    /* A thread that pauses is preempted less often, so one preemption causes pauses in this many windows. */
    WINDOWS_WITH_REST = 8
};

struct behind {
    int fd;
    off_t written;     /* the bytes that were written to the file */
    off_t handed;      /* the bytes that were handed to the disk */
    long preemptions;  /* this thread's count of preemptions at the last window */
    int64_t worked_ns; /* this thread's processor time at the last window */
    unsigned rests_due;
    struct progress progress;
};

/* Pauses if other threads have wanted this processor recently. A low priority would not free the disk for them, and
 * could starve this thread on a busy host. */
static void give_way(struct behind *behind)
{
    struct rusage usage;
    struct timespec used;
    if (getrusage(RUSAGE_THREAD, &usage) != 0 || clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used) != 0)
        return;
    const int64_t worked_ns = (int64_t)used.tv_sec * 1000000000 + used.tv_nsec;
    const int64_t rest_ns = REST_FACTOR * (worked_ns - behind->worked_ns);
    if (usage.ru_nivcsw != behind->preemptions)
        behind->rests_due = WINDOWS_WITH_REST;
    behind->preemptions = usage.ru_nivcsw;
    behind->worked_ns = worked_ns;
    if (behind->rests_due == 0)
        return;
    behind->rests_due--;
    nanosleep(&(struct timespec){.tv_nsec = rest_ns < REST_MAX_NS ? (long)rest_ns : REST_MAX_NS}, NULL);
}

/* Waits until the previous window is on the disk, drops its pages, and starts the next. A failure that the wait
 * reports is not reported again by fsync, so it must count here. */
static bool hand_over_window(struct behind *behind)
{
    const off_t previous = behind->handed - WRITE_BEHIND_BYTES;
    if (previous >= 0) {
        if (sync_file_range(behind->fd, previous, WRITE_BEHIND_BYTES, SYNC_FILE_RANGE_WAIT_BEFORE) != 0 &&
            errno != ENOSYS && errno != EPERM) /* A sandbox may refuse the call itself. */
            return false;
        (void)posix_fadvise(behind->fd, previous, WRITE_BEHIND_BYTES, POSIX_FADV_DONTNEED);
    }
    (void)sync_file_range(behind->fd, behind->handed, WRITE_BEHIND_BYTES, SYNC_FILE_RANGE_WRITE);
    behind->handed += WRITE_BEHIND_BYTES;
    progress_show(&behind->progress, (uint64_t)behind->handed / KIB, 0);
    give_way(behind);
    return true;
}

/* To stdio, any count below `len` is an error, and errno says which. */
static ssize_t write_windows(void *cookie, const char *from, size_t len)
{
    struct behind *behind = cookie;
    for (size_t done = 0; done < len;) {
        const size_t room = (size_t)(behind->handed + WRITE_BEHIND_BYTES - behind->written);
        const ssize_t put = write(behind->fd, from + done, len - done < room ? len - done : room);
        if (put < 0 && errno == EINTR)
            continue;
        if (put <= 0)
            return 0;
        done += (size_t)put;
        behind->written += put;
        if ((size_t)put == room && !hand_over_window(behind))
            return 0;
    }
    return (ssize_t)len;
}

static int close_behind(void *cookie)
{
    struct behind *behind = cookie;
    const int fd = behind->fd;
    progress_end(&behind->progress);
    free(behind);
    return close(fd);
}

FILE *write_behind_open(int fd)
{
    struct behind *behind = mem_new(sizeof *behind);
    behind->fd = fd;
    behind->progress.what = "writing, KiB";
    return mem_check(fopencookie(behind, "w", (cookie_io_functions_t){.write = write_windows, .close = close_behind}));
}
