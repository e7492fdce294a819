/* This file waits for the invalidation of the names that versions.c has queued.
 *
 * An invalidation needs the lock of the name's directory. The kernel holds that lock during a sync of the directory,
 * and the sync waits for the client thread. In that case the client thread goes on, and the names are *overdue*. It
 * invalidates the attributes of their directories first, which takes no lock. With default_permissions each path
 * through such a directory then asks for the attributes, and that request waits in place of the client thread.
 *
 * Invariants
 * 1. The list of LEAVING entries is in the order of their tickets.
 * 2. While names are overdue, the kernel has no cached attributes of their directories. */
#include "fs/mount/versions/version_settle.h"

#include <assert.h>
#include <errno.h>
#include <utlist.h>

#include "fs/mount/base/expiry.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/log.h"
#include "fs/mount/versions/version_table.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

enum {
    SETTLE_MS = 2000, /* The longest wait for an invalidation. */
    LOOK_MS = 1,      /* How often that wait looks for a sync that blocks the invalidation. */
};

struct directory_sync {
    uint64_t directory;
    struct directory_sync *prev, *next;
};

struct delayed_request {
    fuse_req_t req;
    fuse_ino_t ino;
    request_resumer *resume;
    uint64_t ticket; /* The last name that was overdue when the request came. */
    struct delayed_request *prev, *next;
};

/* --- under the table's lock --- */

/* Ends the leaving of the names that the kernel has invalidated. Returns the ticket of the last one. */
static uint64_t finish_leaving(struct versions *versions)
{
    const uint64_t sent = expiry_sent(versions->expiry);
    for (struct version_entry *entry; (entry = versions->lists[ENTRY_LEAVING].first) && entry->ticket <= sent;)
        if (version_is(entry->record->ino))
            entry_set_state(versions, entry, ENTRY_OLD);
        else
            entry_remove(versions, entry);
    if (versions->overdue <= sent)
        versions->overdue = 0;
    return sent;
}

static struct directory_sync *find_sync(const struct versions *versions, uint64_t directory)
{
    struct directory_sync *sync;
    DL_SEARCH_SCALAR(versions->syncs, sync, directory, directory);
    return sync;
}

/* Returns the ticket of the last name that is leaving or overdue, or 0. */
static uint64_t last_ticket(const struct versions *versions)
{
    const struct version_entry *first = versions->lists[ENTRY_LEAVING].first;
    assert(!first || first->ticket <= first->prev->ticket);
    return number_max(first ? first->prev->ticket : 0, versions->overdue);
}

static void make_overdue(struct versions *versions)
{
    const struct mount *mount = versions->mount;
    const struct version_entry *first = versions->lists[ENTRY_LEAVING].first;
    const uint64_t before = versions->overdue, last = last_ticket(versions);
    if (last == before)
        return;
    versions->overdue = last; /* The kernel's next request must find this set. */
    versions->delays_until_ms = clock_ms() + SETTLE_MS;
    for (const struct version_entry *entry = first->prev; entry && entry->ticket > before;
         entry = entry == first ? NULL : entry->prev)
        fuse_lowlevel_notify_inval_inode(mount->session, inode_of(mount, entry->record->stat.parent), -1, 0);
}

/* Takes the requests whose names are invalidated, or all requests if they have waited too long. */
static struct delayed_request *take_due(struct versions *versions, uint64_t sent)
{
    struct delayed_request *due = NULL;
    const bool is_late = versions->delayed && clock_ms() >= versions->delays_until_ms;
    for (struct delayed_request *request; (request = versions->delayed) && (request->ticket <= sent || is_late);) {
        DL_DELETE(versions->delayed, request);
        DL_APPEND(due, request);
    }
    return due;
}

/* --- the interface --- */

enum settling { SETTLING_DONE, SETTLING_OVERDUE, SETTLING_WAITS };

/* Returns how far the names up to this ticket are. */
static enum settling advance(struct versions *versions, uint64_t ticket)
{
    struct delayed_request *request, *next;
    mutex_lock(&versions->lock);
    const uint64_t sent = finish_leaving(versions);
    const bool is_blocked = find_sync(versions, expiry_directory(versions->expiry));
    const enum settling state = sent >= ticket ? SETTLING_DONE : is_blocked ? SETTLING_OVERDUE : SETTLING_WAITS;
    if (state == SETTLING_OVERDUE)
        make_overdue(versions);
    struct delayed_request *due = take_due(versions, sent);
    mutex_unlock(&versions->lock);
    DL_FOREACH_SAFE(due, request, next)
    {
        request->resume(request->req, request->ino);
        free(request);
    }
    return state;
}

void versions_settle(struct versions *versions)
{
    if (!versions)
        return;
    mutex_lock(&versions->lock);
    const uint64_t ticket = versions->is_started ? last_ticket(versions) : 0;
    mutex_unlock(&versions->lock);
    if (!ticket)
        return;
    const uint64_t until_ms = clock_ms() + SETTLE_MS;
    while (advance(versions, ticket) == SETTLING_WAITS) {
        if (clock_ms() >= until_ms) {
            log_line("an old version may be seen until a call in its directory ends");
            return;
        }
        expiry_wait(versions->expiry, LOOK_MS);
    }
}

void versions_begin_sync(struct versions *versions, uint64_t directory)
{
    struct directory_sync *sync = mem_new(sizeof *sync);
    sync->directory = directory;
    mutex_lock(&versions->lock);
    DL_APPEND(versions->syncs, sync);
    mutex_unlock(&versions->lock);
}

void versions_end_sync(struct versions *versions, uint64_t directory)
{
    mutex_lock(&versions->lock);
    struct directory_sync *sync = find_sync(versions, directory);
    assert(sync);
    DL_DELETE(versions->syncs, sync);
    versions->delays_until_ms = clock_ms() + SETTLE_MS; /* The caller's next path must wait, even after a slow sync. */
    mutex_unlock(&versions->lock);
    free(sync);
}

bool versions_are_overdue(const struct versions *versions)
{
    return versions && versions->overdue;
}

bool versions_delay(struct versions *versions, fuse_req_t req, fuse_ino_t ino, request_resumer *resume)
{
    mutex_lock(&versions->lock);
    const bool delays = versions->overdue && clock_ms() < versions->delays_until_ms;
    if (delays) {
        struct delayed_request *request = mem_new(sizeof *request);
        *request = (struct delayed_request){.req = req, .ino = ino, .resume = resume, .ticket = versions->overdue};
        DL_APPEND(versions->delayed, request);
    }
    mutex_unlock(&versions->lock);
    return delays;
}

void versions_fail_delayed(struct versions *versions)
{
    struct delayed_request *request, *next;
    DL_FOREACH_SAFE(versions->delayed, request, next)
    {
        fuse_reply_err(request->req, ENOTCONN);
        free(request);
    }
    versions->delayed = NULL;
}
