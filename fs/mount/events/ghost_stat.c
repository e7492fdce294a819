/* This file lets a ghost make the kernel fetch a file's size (ops/common/fills.h). That call bypasses the queue, so it
 * never waits behind the events of a directory, nor for the end of a pause. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>

#include "fs/mount/events/ghost.h"
#include "fs/mount/events/ghost_thread.h"
#include "proto/os/clock.h"

/* The ghost has its own descriptor table, but /proc/self shows that of the process. If the number has been used again
 * meanwhile, another of the mount's descriptors gets a harmless call. */
static void stat_descriptor(int fd)
{
    char path[32];
    struct statx stat;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    statx(AT_FDCWD, path, AT_STATX_FORCE_SYNC, STATX_SIZE, &stat);
}

void ghost_perform_stat(struct ghost_thread *thread)
{
    struct ghosts *ghosts = thread->ghosts;
    const int fd = ghosts->stat_fd;
    ghosts->stat_fd = -1;
    thread->stat_began_ms = clock_ms();
    ghosts_wake(ghosts);
    mutex_unlock(&ghosts->lock);
    stat_descriptor(fd);
    mutex_lock(&ghosts->lock);
    thread->stat_began_ms = 0;
}

/* An older call may wait for the pages of a fill that needs a further call. */
static bool has_young_stat(const struct ghosts *ghosts)
{
    for (unsigned i = 0; i < ghosts->count; i++) {
        const uint64_t began_ms = ghosts->threads[i].stat_began_ms;
        if (began_ms && clock_ms() < began_ms + GHOST_STUCK_MS)
            return true;
    }
    return ghosts->stat_fd >= 0;
}

int ghosts_stat(struct ghosts *ghosts, int fd)
{
    if (!ghosts)
        return ERR_BUSY;
    mutex_lock(&ghosts->lock);
    const int code = ghosts->ended_threads == ghosts->count ? ERR_IO : has_young_stat(ghosts) ? ERR_BUSY : ERR_OK;
    if (code == ERR_OK) {
        ghosts->stat_fd = fd;
        ghosts_wake(ghosts);
    }
    mutex_unlock(&ghosts->lock);
    return code;
}

bool ghosts_own_stat(struct ghosts *ghosts, fuse_req_t req)
{
    const struct ghost_thread *thread = ghosts_thread(ghosts, req);
    return thread && thread->stat_began_ms;
}
