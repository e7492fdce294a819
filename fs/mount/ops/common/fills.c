#include "fs/mount/ops/common/fills.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utlist.h>

#include "fs/mount/base/log.h"
#include "fs/mount/base/pages.h"
#include "fs/mount/events/ghost.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

enum {
    LOOK_NS = 100 * 1000, /* The kernel reports no change of its size, so the thread looks at this interval. */
    WAIT_MS = 1000,
};

/* Each belongs to a request that waits in the kernel. */
struct fill {
    fuse_req_t req;
    struct bytes bytes;
    fuse_ino_t ino;
    uint64_t size, until_ms;
    int fd; /* An O_PATH descriptor of the kernel's inode, or -1. */
    struct fill *prev, *next;
};

enum fills_state { FILLS_NO_THREAD, FILLS_RUN, FILLS_STOP };

struct fills {
    struct mount *mount;
    struct mutex lock;
    pthread_cond_t work;
    enum fills_state state;
    pthread_t thread;
    struct fill *arrived; /* The thread has not taken these yet. */
};

/* Returns whether the kernel's size is too large, and a stat(2) would correct it. No request comes from this look.
 * A fill that meets a further change does not wait: its copy cannot be whole, and the client thread would wait too. */
static bool must_wait(struct mount *mount, const struct fill *fill)
{
    struct statx kernel;
    return fill->fd >= 0 && !statx(fill->fd, "", AT_EMPTY_PATH | AT_STATX_DONT_SYNC, STATX_SIZE, &kernel) &&
           kernel.stx_size > fill->size && files_size_to_tell(mount, fill->ino) <= fill->size &&
           !pages_are_changing(mount->pages, fill->ino);
}

static void send_fill(struct fill *fill)
{
    if (fill->fd >= 0)
        close(fill->fd);
    send_reply_buf(fill->req, fill->bytes.at, fill->bytes.len);
    free((void *)fill->bytes.at);
    free(fill);
}

/* The short reply alone is enough in most cases, and an error would kill a process that maps the file. */
static void send_with_warning(struct fill *fill)
{
    static atomic_flag has_warned = ATOMIC_FLAG_INIT;
    if (!atomic_flag_test_and_set(&has_warned))
        log_line("the kernel has not taken the size of a shortened file, so sendfile(2) may pad a copy with zeros");
    send_fill(fill);
}

/* --- the thread --- */

/* Answers the fills that need not wait any longer, and returns the others. */
static struct fill *answer_ready(struct mount *mount, struct fill *waiting, bool stops)
{
    struct fill *fill, *next, *left = NULL;
    DL_FOREACH_SAFE(waiting, fill, next)
    {
        if (!must_wait(mount, fill))
            send_fill(fill);
        else if (stops || clock_ms() >= fill->until_ms)
            send_with_warning(fill);
        else
            DL_APPEND(left, fill);
    }
    return left;
}

/* The kernel discards a stat(2) that meets an invalidation, so the fills ask in turns until each has its size. */
static struct fill *ask_for_next(struct mount *mount, struct fill *waiting)
{
    struct fill *first = waiting;
    const int code = ghosts_stat(atomic_load(&mount->ghosts), first->fd);
    if (code == ERR_BUSY)
        return waiting;
    DL_DELETE(waiting, first);
    if (code == ERR_OK)
        DL_APPEND(waiting, first);
    else
        send_with_warning(first);
    return waiting;
}

static void *watch_sizes(void *arg)
{
    struct fills *fills = arg;
    struct fill *waiting = NULL;
    for (bool stops = false; !stops;) {
        mutex_lock(&fills->lock);
        while (!waiting && !fills->arrived && fills->state != FILLS_STOP)
            mutex_wait(&fills->lock, &fills->work, NULL);
        DL_CONCAT(waiting, fills->arrived);
        fills->arrived = NULL;
        stops = fills->state == FILLS_STOP;
        mutex_unlock(&fills->lock);
        waiting = answer_ready(fills->mount, waiting, stops);
        if (waiting) {
            waiting = ask_for_next(fills->mount, waiting);
            nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
        }
    }
    return NULL;
}

struct fills *fills_new(struct mount *mount)
{
    struct fills *fills = mem_new(sizeof *fills);
    fills->mount = mount;
    mutex_init(&fills->lock, RANK_FILLS);
    condition_init(&fills->work);
    return fills;
}

void fills_free(struct fills *fills)
{
    mutex_lock(&fills->lock);
    const bool has_thread = fills->state == FILLS_RUN;
    fills->state = FILLS_STOP;
    pthread_cond_signal(&fills->work);
    mutex_unlock(&fills->lock);
    if (has_thread)
        pthread_join(fills->thread, NULL);
    pthread_cond_destroy(&fills->work);
    mutex_destroy(&fills->lock);
    free(fills);
}

/* --- the handlers --- */

/* The handler must not wait itself, because the ghost's request needs one of the few FUSE threads. */
static bool hand_over(struct fills *fills, struct fill *fill)
{
    mutex_lock(&fills->lock);
    if (fills->state == FILLS_NO_THREAD && thread_start_unsignalled(&fills->thread, watch_sizes, fills))
        fills->state = FILLS_RUN;
    const bool runs = fills->state == FILLS_RUN;
    if (runs)
        DL_APPEND(fills->arrived, fill);
    pthread_cond_signal(&fills->work);
    mutex_unlock(&fills->lock);
    return runs;
}

/* Returns -1 if the kernel's size cannot be too large. So it does for a page fault, because zeros are right there, and
 * the stat(2) would remove the private pages beyond the end. Readahead is not exempt, because a copy may follow. */
static int open_if_in_doubt(struct handle *handle, pid_t tid)
{
    struct mount *mount = handle->mount;
    files_lock(mount);
    const bool is_in_doubt = written_may_be_oversized(handle->descriptor);
    int number = handle->number;
    files_unlock(mount);
    if (!is_in_doubt || !handle_has_data(handle) || handle->opened || inquire_faults(tid, &number) == ANSWER_YES)
        return -1;
    return inquire_inode(mount->fdtables, tid, handle->ino, mount->device, number);
}

void fills_reply_short(fuse_req_t req, struct handle *handle, uint64_t size, struct bytes bytes)
{
    struct mount *mount = handle->mount;
    struct fill *fill = mem_alloc(sizeof *fill);
    *fill = (struct fill){.req = req, .bytes = bytes, .ino = handle->ino, .size = size};
    fill->fd = open_if_in_doubt(handle, fuse_req_ctx(req)->pid);
    fill->until_ms = clock_ms() + WAIT_MS;
    handle_unlock(handle);
    if (!must_wait(mount, fill))
        send_fill(fill);
    else if (!hand_over(mount->fills, fill))
        send_with_warning(fill);
}
