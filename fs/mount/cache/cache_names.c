/* Names expire one by one, by a notification that takes the directory's lock. A local call that changes a name there
 * holds that lock until it is answered, which may be after the very entry whose name must expire. So a separate thread
 * sends the notifications. If it is blocked for EXPIRE_MS, a new epoch makes the kernel look up all names again. That
 * takes no lock, but detaches what is mounted inside, so with such mounts we wait PATIENT_MS for the thread instead.
 *
 * While the thread is blocked in the kernel, the process cannot exit. If it is killed then, /dev/fuse stays open, and
 * the call that holds the directory waits until another process serves the mount or the connection is aborted. So names
 * are not cached in directories where local calls change names (cache.c), and the thread normally waits only for a
 * LOOKUP. */
#include "fs/mount/cache/cache_names.h"

#include <errno.h>
#include <linux/close_range.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/submounts.h"
#include "proto/base/memory.h"
#include "replica/os/clock.h"
#include "replica/os/signals.h"

enum {
    EXPIRE_MS = 1,
    PATIENT_MS = 20,
    STOP_MS = 1000,
    NOTIFY_INC_EPOCH = 8, /* Linux 6.16; libfuse 3.14 does not know it */
};

struct name {
    uint64_t parent;
    char *name;
    struct name *next;
};

struct cache_names {
    struct mount *mount;
    struct fuse_session *session;
    uint64_t root;
    pthread_t thread;
    struct ghost_mounts mounts; /* the client thread's */

    pthread_mutex_t lock;
    pthread_cond_t work, idle; /* CLOCK_MONOTONIC */
    struct name *list, **tail;
    bool busy, stopping, ended;
};

/* --- the thread --- */

static void expire(struct cache_names *names, const struct name *name)
{
    fuse_ino_t parent = name->parent == names->root ? FUSE_ROOT_ID : name->parent;
    size_t len = strlen(name->name);
#if PACT_FUSE_EXPIRE_HAS_FLAGS
    fuse_lowlevel_notify_expire_entry(names->session, parent, name->name, len, FUSE_LL_EXPIRE_ONLY);
#else
    /* This libfuse sends nothing to a kernel that cannot expire a name, such as Linux 6.1. The name is invalidated
     * instead, which is also what such a kernel makes of the call above. */
    if (fuse_lowlevel_notify_expire_entry(names->session, parent, name->name, len) == -ENOSYS)
        fuse_lowlevel_notify_inval_entry(names->session, parent, name->name, len);
#endif
}

static void free_list(struct name *list)
{
    while (list) {
        struct name *next = list->next;
        free(list->name);
        free(list);
        list = next;
    }
}

/* Gives the thread its own descriptor table. It may be blocked in the kernel when the process is killed, and must not
 * keep open the files that the next worker locks. In the foreground stderr stays open for the sanitizers. */
static bool separate(const struct cache_names *names)
{
    unsigned device = (unsigned)fuse_session_fd(names->session);
    return !unshare(CLONE_FILES) && (device <= 3 || !close_range(3, device - 1, 0)) &&
           !close_range(device + 1, ~0u, 0) && (!names->mount->background || log_leave_standard());
}

static void *expire_main(void *arg)
{
    struct cache_names *names = arg;
    if (!separate(names))
        log_line("the expiry of names keeps files open: %s", strerror(errno));
    pthread_mutex_lock(&names->lock);
    while (!names->stopping) {
        struct name *list = names->list;
        names->list = NULL;
        names->tail = &names->list;
        names->busy = list;
        if (!list) {
            pthread_cond_broadcast(&names->idle);
            pthread_cond_wait(&names->work, &names->lock);
            continue;
        }
        pthread_mutex_unlock(&names->lock);
        for (const struct name *name = list; name; name = name->next)
            expire(names, name);
        free_list(list);
        pthread_mutex_lock(&names->lock);
    }
    names->busy = false;
    names->ended = true;
    pthread_cond_broadcast(&names->idle);
    pthread_mutex_unlock(&names->lock);
    return NULL;
}

/* --- the client thread --- */

static bool new_epoch(struct mount *mount)
{
    const struct {
        uint32_t len;
        int32_t code;
        uint64_t unique;
    } notification = {sizeof notification, NOTIFY_INC_EPOCH, 0};
    inodes_forget_names(mount->inodes);
    return write(fuse_session_fd(mount->session), &notification, sizeof notification) == (ssize_t)sizeof notification;
}

/* Queues for expiry the name that the kernel may have cached. If a file gets a further name, that is its existing
 * one. */
static void note_old_name(struct cache_names *names, const struct change *change)
{
    bool further = change->kind == CHANGE_CREATE;
    struct name *name = mem_alloc(sizeof *name);
    *name = (struct name){further ? change->to_parent : change->parent,
                          mem_text(further ? change->to_name : change->name), NULL};
    *names->tail = name;
    names->tail = &name->next;
}

/* Locked. */
static bool wait_idle(struct cache_names *names, uint64_t ms)
{
    struct timespec until = clock_at_ms(clock_ms() + ms);
    while ((names->busy || names->list) && !pthread_cond_timedwait(&names->idle, &names->lock, &until))
        ;
    return !names->busy && !names->list;
}

static bool something_mounted(struct cache_names *names)
{
    ghost_mounts_update(&names->mounts, names->mount->device);
    return names->mounts.count || names->mounts.unknown;
}

/* Locked. */
static void wait_expired(struct cache_names *names)
{
    if (wait_idle(names, EXPIRE_MS))
        return;
    if (!something_mounted(names))
        new_epoch(names->mount);
    else if (!wait_idle(names, PATIENT_MS))
        log_line("a name that is gone may be seen until a call in its directory ends");
}

/* Returns whether the change requires the kernel to look a cached name up again. */
static bool voids_name(const struct change *change, bool is_foreign)
{
    switch (change->kind) {
    case CHANGE_DELETE:
    case CHANGE_RENAME:
        return true;
    case CHANGE_CREATE:
        return change->to_name; /* of a file with several names none is kept */
    case CHANGE_ATTR:
        return is_foreign; /* chmod goes by the owner that the kernel has */
    default:
        return false;
    }
}

void cache_names_changed(struct cache_names *names, const struct changes *changes)
{
    const bool is_foreign = changes->session != atomic_load(&names->mount->own_session);
    bool any = false;
    pthread_mutex_lock(&names->lock);
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (!voids_name(change, is_foreign) || !inodes_take_name(names->mount->inodes, change->id))
            continue;
        note_old_name(names, change);
        any = true;
    }
    if (any) {
        pthread_cond_signal(&names->work);
        wait_expired(names);
    }
    pthread_mutex_unlock(&names->lock);
}

void cache_names_replaced(struct cache_names *names)
{
    if (!something_mounted(names))
        new_epoch(names->mount);
}

/* --- life --- */

struct cache_names *cache_names_new(struct mount *mount)
{
    struct cache_names *names = mem_new(sizeof *names);
    names->mount = mount;
    names->session = mount->session;
    names->root = mount->root;
    if (!mount->resumed)
        mount->handover->epochs = new_epoch(mount);
    else if (mount->handover->epochs)
        cache_names_replaced(names);
    if (!mount->handover->epochs) {
        free(names);
        return NULL;
    }
    names->tail = &names->list;
    pthread_mutex_init(&names->lock, NULL);
    condition_init(&names->work);
    condition_init(&names->idle);
    if (thread_start_unsignalled(&names->thread, expire_main, names))
        return names;
    free(names);
    return NULL;
}

void cache_names_free(struct cache_names *names)
{
    if (!names)
        return;
    pthread_mutex_lock(&names->lock);
    names->stopping = true;
    pthread_cond_signal(&names->work);
    struct timespec until = clock_at_ms(clock_ms() + STOP_MS);
    while (!names->ended && !pthread_cond_timedwait(&names->idle, &names->lock, &until))
        ;
    bool ended = names->ended;
    pthread_mutex_unlock(&names->lock);
    ghost_mounts_free(&names->mounts);
    if (!ended) { /* the kernel holds it: it goes with the process, and so does what it uses */
        pthread_detach(names->thread);
        return;
    }
    pthread_join(names->thread, NULL);
    free_list(names->list);
    pthread_cond_destroy(&names->work);
    pthread_cond_destroy(&names->idle);
    pthread_mutex_destroy(&names->lock);
    free(names);
}
