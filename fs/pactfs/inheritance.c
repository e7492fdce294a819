#include "fs/pactfs/inheritance.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/pactfs/options.h"
#include "proto/base/memory.h"
#include "proto/os/log_queue.h"
#include "proto/os/stderr_line.h"

static const char variable[] = "PACTFS_INHERITANCE";

static void set_fd_flags(const struct inheritance *inheritance, int flags)
{
    for (size_t i = 0; i < INHERITED_FDS; i++)
        if (inheritance->fds[i] >= 0)
            fcntl(inheritance->fds[i], F_SETFD, flags);
}

/* The caller frees the array. */
static char **command_line(const struct inheritance *inheritance, char *const *arguments)
{
    size_t count = 0, used = 0;
    while (arguments[count])
        count++;
    char **all = mem_array(count + 3, sizeof *all);
    all[used++] = (char *)inheritance->launch.program;
    if (!inheritance->worker)
        all[used++] = "--" INHERITANCE_OPTION;
    memcpy(all + used, arguments, count * sizeof *all);
    return all;
}

int inheritance_exec(const struct inheritance *inheritance, char *const *arguments)
{
    char number[16];
    const int record = memfd_create("pactfs-inheritance", 0);
    if (record < 0)
        return errno;
    char **all = command_line(inheritance, arguments);
    snprintf(number, sizeof number, "%d", record);
    log_queue_flush();
    set_fd_flags(inheritance, 0);
    if (write(record, inheritance, sizeof *inheritance) == sizeof *inheritance && !setenv(variable, number, 1))
        execv(all[0], all);
    const int error = errno;
    unsetenv(variable);
    set_fd_flags(inheritance, FD_CLOEXEC);
    close(record);
    free(all);
    return error;
}

const struct inheritance *inheritance_receive(void)
{
    static struct inheritance inheritance;
    const char *number = getenv(variable);
    if (!number)
        return NULL;
    const int record = (int)strtol(number, NULL, 10);
    if (pread(record, &inheritance, sizeof inheritance, 0) != sizeof inheritance ||
        inheritance.format != HANDOVER_FORMAT) {
        stderr_line("pactfs", UNREADABLE_FORMAT, PACT_VERSION, inheritance.format);
        exit(STATUS_PERMANENT);
    }
    close(record);
    unsetenv(variable);
    set_fd_flags(&inheritance, FD_CLOEXEC);
    return &inheritance;
}
