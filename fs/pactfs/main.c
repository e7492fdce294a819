/* pactfs: a mount as a daemon. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/pactfs/signals.h"
#include "fs/pactfs/supervisor.h"
#include "proto/os/descriptors.h"
#include "proto/os/log_queue.h"
#include "proto/os/privileges.h"
#include "proto/os/stderr_line.h"

static int complain(const char *text)
{
    stderr_line("pactfs", "%s", text);
    return 1;
}

/* --- the mountpoint --- */

/* The absolute path of an existing directory. A mount there whose daemon has died is left where it is until ours takes
 * its place: nothing is to be seen, or written, below it. */
static const char *find_mountpoint(const char *given, struct stat *attributes)
{
    static char path[PATH_MAX];
    *attributes = (struct stat){.st_mode = 0755, .st_uid = geteuid(), .st_gid = getegid()};
    bool dead = mount_is_dead(given);
    if (!realpath(given, path) || (!dead && stat(path, attributes))) {
        stderr_line("pactfs", "%s: %s", given, strerror(errno));
        return NULL;
    }
    if (!dead && !S_ISDIR(attributes->st_mode)) {
        stderr_line("pactfs", "%s: %s", given, strerror(ENOTDIR));
        return NULL;
    }
    return path;
}

/* --- the background --- */

/* A file may be given as /dev/fd/N. The path may be NULL. */
static bool names_descriptor(int fd, const char *path)
{
    const char *at = path ? strstr(path, "/fd/") : NULL;
    return at && strtol(at + strlen("/fd/"), NULL, 10) == fd;
}

/* A daemon must not keep its caller's locks and pipes. All of our own descriptors have FD_CLOEXEC. */
static void close_inherited(const struct options *options)
{
    DIR *directory = opendir("/proc/self/fd");
    if (!directory)
        return;
    for (const struct dirent *entry; (entry = readdir(directory));) {
        const int fd = (int)strtol(entry->d_name, NULL, 10);
        if (fd > STDERR_FILENO && fcntl(fd, F_GETFD) == 0 && !names_descriptor(fd, options->mount.key_file) &&
            !names_descriptor(fd, options->server_file))
            close(fd);
    }
    closedir(directory);
}

/* Forks. In the child it returns the descriptor on which to say that the mount answers; the parent waits for that
 * and ends with the status. Until then the child stays in the caller's process group: an autofs at the mountpoint lets
 * only the group of who mounts pass, and all others wait for the mount. */
static int go_to_background(void)
{
    int ends[2], status;
    char ready = 0;
    if (pipe2(ends, O_CLOEXEC))
        exit(complain(strerror(errno)));
    pid_t child = fork();
    if (child < 0)
        exit(complain(strerror(errno)));
    if (child == 0) {
        close(ends[0]);
        return ends[1];
    }
    close(ends[1]);
    signals_mask_end(SIG_UNBLOCK); /* waiting can be broken off: then the child gives up as well */
    if (read(ends[0], &ready, 1) == 1)
        _exit(0);
    const bool has_status = waitpid(child, &status, 0) == child && WIFEXITED(status) && WEXITSTATUS(status);
    _exit(has_status ? WEXITSTATUS(status) : STATUS_FAILED);
}

int main(int argc, char **argv)
{
    struct options options;
    const sigset_t signals = signals_awaited();
    descriptors_fill_standard();
    privileges_leave_memory_out();
    log_queue_start();
    options_read(argc, argv, &options);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN); /* to an embedded replica a limit on the size of files is a full disk */
    sigprocmask(SIG_BLOCK, &signals, NULL);
    options.mount.mountpoint = find_mountpoint(options.mountpoint, &options.mount.covered);
    if (!options.mount.mountpoint)
        return status_of_failed_start(&options);
    if (mount_would_stack(options.mount.mountpoint))
        return STATUS_USAGE;
    if (!options.foreground)
        close_inherited(&options);
    return supervise(&options, options.foreground ? -1 : go_to_background());
}
