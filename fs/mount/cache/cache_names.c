/* Names expire one by one, by a notification that takes the directory's lock. A local call that changes a name there
 * holds that lock until it is answered, which may be after the very entry whose name must expire. So a separate thread
 * (expiry.h) sends them. If it is blocked for EXPIRE_MS, the names are *overdue*, and the client thread goes on. The
 * kernel then has no attributes of their directories, so each path through them asks, and that request waits.
 *
 * A new epoch would void all names without a lock. But the kernel then drops valid names too, and detaches whatever any
 * namespace has mounted on them.
 *
 * A blocked thread also keeps the process from exiting. So names are not cached in directories where local calls change
 * names (cache.c), and the thread normally waits only for a LOOKUP. */
#include "fs/mount/cache/cache_names.h"

#include <errno.h>
#include <stdlib.h>

#include "fs/mount/base/expiry.h"
#include "fs/mount/base/handover.h"
#include "fs/mount/cache/inode.h"
#include "proto/base/memory.h"

enum { EXPIRE_MS = 1 };

struct cache_names {
    struct mount *mount;
    struct expiry *expiry;
    _Atomic uint64_t overdue; /* The ticket of the last name that became overdue. */
    _Atomic uint64_t ticket;  /* The last ticket. */
    /* The directories of the names since the last wait. Only the client thread uses them. */
    uint64_t *parents;
    size_t count, room;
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

static void queue_name(struct cache_names *names, uint64_t parent, const char *name)
{
    names->ticket = expiry_add(names->expiry, parent, name);
    names->parents = mem_reserve(names->parents, &names->room, names->count + 1, sizeof *names->parents);
    names->parents[names->count++] = parent;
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

/* During a replay, the kernel may have the znode under a later name than the one that expires. So the mark stays. */
void cache_names_changed(struct cache_names *names, const struct changes *changes, bool is_replay)
{
    bool (*const is_cached)(struct inodes *, uint64_t) = is_replay ? inodes_has_name : inodes_take_name;
    const bool is_foreign = changes->session != atomic_load(&names->mount->own_session);
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const bool is_link = change->kind == CHANGE_CREATE; /* The file's existing name expires. */
        if (voids_name(change, is_foreign) && is_cached(names->mount->inodes, change->id))
            queue_name(names, is_link ? change->to_parent : change->parent, is_link ? change->to_name : change->name);
    }
}

void cache_names_expire(struct cache_names *names, uint64_t id)
{
    struct node_stat stat;
    const struct node *node = state_node(client_lock(names->mount->client), id);
    if (node && id != names->mount->root && inodes_has_name(names->mount->inodes, id)) {
        node_stat(node, &stat);
        queue_name(names, stat.parent, node_name(node).at);
    }
    client_unlock(names->mount->client);
}

size_t cache_names_wait(struct cache_names *names, bool at_once, const uint64_t **directories)
{
    const bool are_overdue =
        names->count && (at_once || expiry_wait(names->expiry, names->ticket, EXPIRE_MS) != EXPIRY_SENT);
    const size_t count = are_overdue ? names->count : 0;
    if (count)
        atomic_store(&names->overdue, names->ticket);
    if (!at_once)
        names->count = 0;
    *directories = names->parents;
    return count;
}

uint64_t cache_names_overdue(struct cache_names *names, uint64_t ticket)
{
    ticket = ticket ? ticket : atomic_load(&names->overdue);
    return ticket && expiry_sent(names->expiry) < ticket ? ticket : 0;
}

bool cache_names_have_expired(struct cache_names *names)
{
    const uint64_t ticket = atomic_load(&names->ticket);
    return expiry_sent(names->expiry) >= ticket;
}

/* --- life --- */

struct cache_names *cache_names_new(struct mount *mount)
{
    if (!mount->handover->expires_names)
        return NULL;
    struct cache_names *names = mem_new(sizeof *names);
    names->mount = mount;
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
    free(names->parents);
    free(names);
}
