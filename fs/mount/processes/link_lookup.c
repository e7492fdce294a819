#include "fs/mount/processes/link_lookup.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/memory.h"

struct link_lookup {
    _Atomic unsigned users;
    _Atomic int error; /* EINPROGRESS until the thread has filled in `target`. */
    int done;          /* An eventfd. */
    struct statx target;
    char path[48];
};

static void release_lookup(struct link_lookup *lookup)
{
    if (--lookup->users > 0)
        return;
    close(lookup->done);
    free(lookup);
}

static void *run_link_lookup(void *arg)
{
    struct link_lookup *lookup = arg;
    const int flags = AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT;
    lookup->error = statx(AT_FDCWD, lookup->path, flags, STATX_INO, &lookup->target) == 0 ? 0 : errno;
    eventfd_write(lookup->done, 1);
    release_lookup(lookup);
    return NULL;
}

int link_lookup(pid_t pid, int fd, bool (*may_wait)(void *arg), void *arg, uint64_t *ino)
{
    pthread_t thread;
    const int done = eventfd(0, EFD_CLOEXEC);
    if (done < 0)
        return errno;
    struct link_lookup *lookup = mem_new(sizeof *lookup);
    *lookup = (struct link_lookup){.users = 2, .error = EINPROGRESS, .done = done};
    snprintf(lookup->path, sizeof lookup->path, "/proc/%d/fd/%d", pid, fd);
    if (may_wait(arg) && pthread_create(&thread, NULL, run_link_lookup, lookup) == 0) {
        pthread_detach(thread);
        while (poll(&(struct pollfd){.fd = done, .events = POLLIN}, 1, 1) != 1 && may_wait(arg))
            continue;
    } else {
        lookup->users = 1;
    }
    const int error = lookup->error;
    if (error == 0)
        *ino = lookup->target.stx_ino;
    release_lookup(lookup);
    return error;
}
