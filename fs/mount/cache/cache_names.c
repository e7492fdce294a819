/* Names expire one by one, by a notification that takes the directory's lock. A local call that changes a name there
 * holds that lock until it is answered, which may be after the very entry whose name must expire. So a separate thread
 * (expiry.h) sends them. If it is blocked for EXPIRE_MS, a new epoch makes the kernel look up all names again. That
 * takes no lock, but detaches what is mounted inside, so with such mounts we wait PATIENT_MS for the thread instead.
 *
 * A blocked thread also keeps the process from exiting. So names are not cached in directories where local calls change
 * names (cache.c), and the thread normally waits only for a LOOKUP. */
#include "fs/mount/cache/cache_names.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "fs/mount/base/expiry.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/base/log.h"
#include "fs/mount/cache/inode.h"
#include "fs/mount/cache/submounts.h"
#include "proto/base/memory.h"

enum {
    EXPIRE_MS = 1,
    PATIENT_MS = 20,
    NOTIFY_INC_EPOCH = 8, /* Linux 6.16; libfuse 3.14 does not know it */
};

struct cache_names {
    struct mount *mount;
    struct expiry *expiry;
    struct ghost_mounts mounts; /* the client thread's */
};

static int expire(struct fuse_session *session, fuse_ino_t parent, const char *name, size_t len)
{
#if PACT_FUSE_EXPIRE_HAS_FLAGS
    return fuse_lowlevel_notify_expire_entry(session, parent, name, len, FUSE_LL_EXPIRE_ONLY);
#else
    /* This libfuse sends nothing to a kernel that cannot expire a name, such as Linux 6.1. The name is invalidated
     * instead, which is also what such a kernel makes of the call above. */
    const int error = fuse_lowlevel_notify_expire_entry(session, parent, name, len);
    return error == -ENOSYS ? fuse_lowlevel_notify_inval_entry(session, parent, name, len) : error;
#endif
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

/* Queues for expiry the name that the kernel may have cached. If a file gets a hard link, that is its existing
 * one. */
static void note_old_name(struct cache_names *names, const struct change *change)
{
    bool is_link = change->kind == CHANGE_CREATE;
    expiry_add(names->expiry, is_link ? change->to_parent : change->parent, is_link ? change->to_name : change->name);
}

static bool something_mounted(struct cache_names *names)
{
    ghost_mounts_update(&names->mounts, names->mount->device);
    return names->mounts.count || names->mounts.unknown;
}

static void wait_expired(struct cache_names *names)
{
    if (expiry_wait(names->expiry, EXPIRE_MS))
        return;
    if (!something_mounted(names))
        new_epoch(names->mount);
    else if (!expiry_wait(names->expiry, PATIENT_MS))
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
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        if (!voids_name(change, is_foreign) || !inodes_take_name(names->mount->inodes, change->id))
            continue;
        note_old_name(names, change);
        any = true;
    }
    if (any)
        wait_expired(names);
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
    if (!mount->resumed)
        mount->handover->epochs = new_epoch(mount);
    else if (mount->handover->epochs)
        cache_names_replaced(names);
    if (!mount->handover->epochs) {
        free(names);
        return NULL;
    }
    names->expiry = expiry_new(expire);
    if (expiry_start(names->expiry, mount))
        return names;
    cache_names_free(names);
    return NULL;
}

void cache_names_free(struct cache_names *names)
{
    if (!names)
        return;
    expiry_free(names->expiry);
    ghost_mounts_free(&names->mounts);
    free(names);
}
