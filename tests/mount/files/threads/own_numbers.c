/* ThreadSanitizer knows a descriptor by its number alone. Some threads of a mount have a descriptor table of their own,
 * so their descriptors would seem to race with those of other threads. In builds with ThreadSanitizer, these functions
 * replace libc's. They give each such thread a range of numbers that no other thread uses, by occupying the numbers
 * below that range. They make raw system calls, which ThreadSanitizer does not see. */
#include <fcntl.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The shared table must stay below SHARED_NUMBERS. Under a long load, it keeps some hundred files of /proc open. */
enum { SHARED_NUMBERS = 2048, NUMBERS_EACH = 16 };

static _Thread_local long first_number; /* It is 0 in a thread that uses the shared table. */

int unshare(int flags)
{
    static atomic_int tables;
    if (flags & CLONE_FILES)
        first_number = SHARED_NUMBERS + NUMBERS_EACH * atomic_fetch_add(&tables, 1);
    return (int)syscall(SYS_unshare, flags);
}

static void occupy_lower_numbers(void)
{
    long fd;
    do
        fd = syscall(SYS_openat, AT_FDCWD, "/", O_PATH | O_CLOEXEC);
    while (fd >= 0 && fd < first_number);
    if (fd >= 0)
        syscall(SYS_close_range, fd, fd, 0);
}

/* A thread calls this right after unshare, to close its copies of the shared descriptors. */
int close_range(unsigned first, unsigned last, int flags)
{
    const int result = (int)syscall(SYS_close_range, first, last, flags);
    if (result == 0 && first_number)
        occupy_lower_numbers();
    return result;
}

/* A reply on /dev/fuse comes before the request that it causes. ThreadSanitizer sees that order only on a descriptor
 * whose opening it has seen, but a reloaded program inherits the descriptor. */
__attribute__((constructor)) static void show_inherited_device(void)
{
    struct stat device, found;
    if (stat("/dev/fuse", &device))
        return;
    for (int fd = 0; fd < SHARED_NUMBERS; fd++) {
        if (fstat(fd, &found) || !S_ISCHR(found.st_mode) || found.st_rdev != device.st_rdev)
            continue;
        const int seen = open("/dev/null", O_RDWR | O_CLOEXEC);
        syscall(SYS_dup3, fd, seen, 0);
        dup2(seen, fd);
        close(seen);
    }
}
