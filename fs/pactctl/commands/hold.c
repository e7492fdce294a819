/* hold: runs a command for as long as the caller has a node or a lock in a mount. It needs no key and no replica. */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/job/guard.h"
#include "fs/pactctl/job/local_mounts.h"
#include "fs/pactctl/tool/pactctl.h"
#include "proto/base/memory.h"

/* The lock keeps an owned directory until the guard has ended the job, even if the owner is killed. Returns -1 and sets
 * errno on failure. */
static int open_place(const char *path)
{
    char *data = mem_format("%s/.pact/data", path);
    const int fd = open(data, O_RDONLY | O_CLOEXEC);
    free(data);
    if (fd < 0)
        return open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (flock(fd, LOCK_SH | LOCK_NB) == 0 || errno == EWOULDBLOCK)
        return fd;
    const int error = errno;
    close(fd);
    errno = error;
    return -1;
}

/* An older mount has no lease, so only the removal of the node ends the job there. */
static int renew_in_mount(void *arg, struct lease *lease)
{
    const int fd = *(const int *)arg, error = local_mount_lease(fd, lease);
    struct stat node;
    if (error == ENODATA) {
        *lease = (struct lease){.remaining_ms = UINT32_MAX, .timeout_ms = DEFAULT_SESSION_TIMEOUT_MS};
        return fstat(fd, &node) == 0 && node.st_nlink > 0 ? ERR_OK : ERR_NO_NODE;
    }
    if (error == 0)
        return ERR_OK;
    return error == ENOENT || error == EACCES ? ERR_NO_NODE : ERR_SESSION_EXPIRED;
}

int command_hold(struct tool *tool, int count, char **words)
{
    struct guard guard = {.relay = RELAY_TO_CHILD};
    struct statfs filesystem;
    (void)tool;
    for (int c; (c = option_next(count, words, "+o", NULL)) != -1; guard.leaves_orphans = true)
        if (c != 'o')
            return usage_if(option_refusal(words[0]));
    guard.command = command_behind(&words[optind]);
    if (guard.command == NULL)
        return usage("hold takes a path in a mount and a command");
    const char *path = words[optind];
    int fd = open_place(path);
    if (fd < 0 || fstatfs(fd, &filesystem) != 0)
        return fail("%s: %s", path, strerror(errno));
    if (filesystem.f_type != FUSE_SUPER_MAGIC)
        return fail("%s is not in a mount of pactfs", path);
    const int code = guard_begin(&guard);
    return guard_end(&guard, code == EXIT_DONE ? guard_run(&guard, path, renew_in_mount, &fd) : code);
}
