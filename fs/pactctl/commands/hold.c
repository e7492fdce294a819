/* hold: runs a command for as long as the caller has a node or a lock in a mount. It needs no key and no replica. */
#include <errno.h>
#include <getopt.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "fs/job/guard.h"
#include "fs/job/mount_lease.h"
#include "fs/pactctl/commands/commands.h"
#include "fs/pactctl/tool/pactctl.h"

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
        return WRONG_ARGUMENTS;
    const char *path = words[optind];
    enum keeping keeping = KEPT_BY_LOCK; /* A worker of a queue looks for the lock of a script's job. */
    int fd = mount_lease_open(path, &keeping);
    if (fd < 0 || fstatfs(fd, &filesystem) != 0)
        return fail("%s: %s", path, strerror(errno));
    if (filesystem.f_type != FUSE_SUPER_MAGIC)
        return fail("%s is not in a mount of pactfs", path);
    const int code = guard_begin(&guard);
    return guard_end(&guard, code == EXIT_DONE ? guard_run(&guard, path, mount_lease_renew, &fd) : code);
}
