/* This file waits for the invalidation of the names that versions.c has queued.
 *
 * An invalidation needs the lock of the name's directory. The kernel holds that lock during a sync of the directory,
 * and the sync waits for the client thread. The kernel also holds it during a lookup, and a reload leaves lookups
 * unread until the client thread is at rest. In these cases the client thread goes on, and the names are *overdue*. It
 * invalidates the attributes of their directories first, which takes no lock. With default_permissions each path
 * through such a directory then asks for the attributes, and that request waits in place of the client thread.
 * Without default_permissions, only a sync of .pact waits.
 *
 * Invariants
 * 1. The list of LEAVING entries is in the order of their tickets.
 * 2. While names are overdue, the kernel has no cached attributes of their directories. */
#include "fs/mount/versions/version_settle.h"

#include <assert.h>

#include "fs/mount/base/expiry.h"
#include "fs/mount/base/inode_attr.h"
#include "fs/mount/base/log.h"
#include "fs/mount/versions/version_table.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

enum { SETTLE_MS = 2000 }; /* The longest wait for an invalidation. */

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

/* --- the interface --- */

void versions_settle(struct versions *versions)
{
    if (!versions)
        return;
    mutex_lock(&versions->lock);
    const uint64_t ticket = versions->is_started ? last_ticket(versions) : 0;
    mutex_unlock(&versions->lock);
    if (!ticket)
        return;
    const enum expiry_outcome outcome = expiry_wait(versions->expiry, ticket, SETTLE_MS);
    mutex_lock(&versions->lock);
    if (finish_leaving(versions) < ticket && outcome == EXPIRY_OBSTRUCTED)
        make_overdue(versions);
    mutex_unlock(&versions->lock);
    if (outcome == EXPIRY_TIMED_OUT)
        log_line("an old version may be seen until a call in its directory ends");
}

void versions_begin_sync(struct versions *versions, uint64_t directory)
{
    expiry_add_obstacle(versions->expiry, directory);
}

void versions_end_sync(struct versions *versions, uint64_t directory)
{
    expiry_remove_obstacle(versions->expiry, directory);
    mutex_lock(&versions->lock);
    versions->delays_until_ms = clock_ms() + SETTLE_MS; /* The caller's next path must wait, even after a slow sync. */
    mutex_unlock(&versions->lock);
}

/* An unread request may have locked any directory, so a hold counts as a sync of all directories. */
void versions_begin_hold(struct versions *versions)
{
    if (versions)
        versions_begin_sync(versions, EXPIRY_ANY_DIRECTORY);
}

void versions_end_hold(struct versions *versions)
{
    if (versions)
        versions_end_sync(versions, EXPIRY_ANY_DIRECTORY);
}

bool versions_are_overdue(const struct versions *versions)
{
    return versions && versions->overdue;
}

uint64_t versions_overdue_until_ms(struct versions *versions, uint64_t *ticket)
{
    mutex_lock(&versions->lock);
    if (!*ticket)
        *ticket = versions->overdue;
    const uint64_t until_ms = *ticket && finish_leaving(versions) < *ticket ? versions->delays_until_ms : 0;
    mutex_unlock(&versions->lock);
    return until_ms;
}

void versions_park_sync(struct versions *versions)
{
    versions->parked_syncs++;
}

void versions_unpark_sync(struct versions *versions)
{
    assert(versions->parked_syncs);
    versions->parked_syncs--;
}

size_t versions_count_parked_syncs(const struct versions *versions)
{
    return versions ? versions->parked_syncs : 0;
}
