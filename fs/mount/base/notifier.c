#include "fs/mount/base/notifier.h"

#include <errno.h>
#include <linux/close_range.h>
#include <sched.h>
#include <string.h>
#include <unistd.h>

#include "fs/mount/base/log.h"

void notifier_close_files(struct fuse_session *session, bool background)
{
    const unsigned device = (unsigned)fuse_session_fd(session);
    if (unshare(CLONE_FILES) || (device > 3 && close_range(3, device - 1, 0)) || close_range(device + 1, ~0u, 0) ||
        (background && !log_leave_standard()))
        log_line("a thread that notifies the kernel keeps files open: %s", strerror(errno));
}
