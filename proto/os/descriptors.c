#include "proto/os/descriptors.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "proto/base/errors.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"

void descriptors_fill_standard(void)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY) != fd)
            return; /* there is no /dev/null, and nothing else to be done */
}

int descriptors_allow(char *text, size_t text_len)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return ERR_OK;
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    if (limit.rlim_max >= DESCRIPTORS_LEAST)
        return ERR_OK;
    return error_say(ERR_TOO_MANY, text, text_len,
                     "only %llu open files are allowed here (ulimit -Hn), and %d are needed",
                     (unsigned long long)limit.rlim_max, DESCRIPTORS_LEAST);
}

static uint64_t allowed(void)
{
    struct rlimit limit = {0};
    getrlimit(RLIMIT_NOFILE, &limit);
    return limit.rlim_cur;
}

size_t descriptors_for_mounts(void)
{
    const uint64_t all = allowed();
    if (all < 2 * DESCRIPTORS_OF_OTHERS)
        return (size_t)(all / 2 - all / 8);
    return (size_t)number_min(LIMIT_CONNECTIONS, all - DESCRIPTORS_OF_OTHERS);
}

size_t descriptors_for_zookeeper(void)
{
    const uint64_t all = allowed();
    return (size_t)(all >= 2 * DESCRIPTORS_OF_OTHERS ? all - DESCRIPTORS_OF_OTHERS : all / 2);
}

/* Those files only save time. Most of the limit must remain for the holders of locks, which need a pidfd each. */
size_t descriptors_for_proc(void)
{
    enum { SHARE_DIVISOR = 8 };
    return (size_t)(allowed() / SHARE_DIVISOR);
}

/* The kernel gives out the lowest free number, so the number tells how many descriptors are open at least. */
bool descriptors_are_short(int newest, size_t reserve)
{
    const uint64_t all = allowed();
    return all >= 2 * DESCRIPTORS_OF_OTHERS && (uint64_t)newest >= all - reserve;
}
