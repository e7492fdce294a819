/* stall.c - a library for LD_PRELOAD. Each sync waits while another process has an exclusive lock on $STALL_FILE.
 * strace could delay the syncs too, but would slow a JVM down far more than pactd. */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/syscall.h>
#include <unistd.h>

static int sync_after_stall(long call, int fd)
{
    const int gate = open(getenv("STALL_FILE"), O_RDONLY | O_CLOEXEC);
    if (gate < 0)
        abort();
    flock(gate, LOCK_SH);
    close(gate);
    return (int)syscall(call, fd);
}

int fsync(int fd)
{
    return sync_after_stall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return sync_after_stall(SYS_fdatasync, fd);
}
