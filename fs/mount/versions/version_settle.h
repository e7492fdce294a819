/* version_settle.h - keeps programs from seeing a change before the kernel has dropped the names that it makes wrong.
 *
 * A name is overdue if the client thread has gone on although a sync, or a request that a reload holds, may still block
 * the name's invalidation. The functions are thread-safe. */
#ifndef PACT_VERSION_SETTLE_H
#define PACT_VERSION_SETTLE_H

#include "fs/mount/base/mount.h"

struct versions;

/* Waits for a limited time until the queued names are invalidated or overdue. Call it outside the gate, before anybody
 * is told of the changes, and after a sync has ended. It does nothing if `versions` is NULL. */
void versions_settle(struct versions *versions);

/* These two enclose a FSYNCDIR of the directory with this znode id. */
void versions_begin_sync(struct versions *versions, uint64_t directory);
void versions_end_sync(struct versions *versions, uint64_t directory);
/* These two enclose a time in which the worker reads no requests. They do nothing if `versions` is NULL. */
void versions_begin_hold(struct versions *versions);
void versions_end_hold(struct versions *versions);

/* While this is true, the kernel must not cache the attributes of a directory, and ghosts must not begin. It takes no
 * lock, and returns false if `versions` is NULL. */
bool versions_are_overdue(const struct versions *versions);

/* Returns until when a call has to wait for overdue names. The event `names_expired` can end that earlier. *ticket
 * begins as 0, and keeps later names from prolonging the caller's wait. */
uint64_t versions_overdue_until_ms(struct versions *versions, uint64_t *ticket);

/* These two enclose the wait of a sync for overdue names. A reload's hold can block those names, so the reload must
 * pass such a sync on. Both workers may then answer it, which is harmless because the sync changes nothing. */
void versions_park_sync(struct versions *versions);
void versions_unpark_sync(struct versions *versions);
/* Returns 0 if `versions` is NULL. */
size_t versions_count_parked_syncs(const struct versions *versions);

#endif
