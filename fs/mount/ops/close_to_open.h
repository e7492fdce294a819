/* close_to_open.h - consistency=open: an open sees every write that had returned on any host before the open.
 *
 * The kernel follows the path through its caches and the view, which may both lag. The request that ends the walk then
 * syncs: an OPEN, an OPENDIR, or a LOOKUP that would fail. If the synced view shows that something on the path has just
 * moved or is gone (files/route.h), the answer is ESTALE, and the kernel follows the path anew (common/retry.h).
 * A directory that the kernel has seen removed ends a walk without any request, so ghosts remove it late (ghost.c).
 *
 * The kernel also checks rights against attributes that may lag. A change of attributes therefore counts as a move. A
 * refusal never reaches OPEN, but the kernel sends GETATTR before it refuses, so that request syncs too.
 *
 * If no member of the ensemble has a leader, the request is answered from the view (base/stale_reads.h). */
#ifndef PACT_CLOSE_TO_OPEN_H
#define PACT_CLOSE_TO_OPEN_H

#include "fs/mount/ops/common/call.h"
#include "fs/mount/ops/open.h"

/* Syncs for an open that only reads. It then answers the request itself, or calls `again` in the client thread with a
 * copy of `opening` in call->copy. `id` is the znode that the path has led to. */
void close_to_open_sync(fuse_req_t req, struct opening *opening, uint64_t id, void (*again)(struct call *call));
/* Returns whether an open for writing needs a round trip in any case. The first commit could check the open's path, but
 * not the rights of its caller. With any consistency, a refusal by the view needs one. */
bool close_to_open_checks_writer(fuse_req_t req, const struct node_stat *file, int flags);
/* Call this for a GETATTR of the znode `id`. Returns false if the kernel will refuse no open because of outdated
 * attributes. Otherwise it answers the request itself, or syncs and calls `again` with the inode in call->ino. */
bool close_to_open_doubts_refusal(fuse_req_t req, uint64_t id, void (*again)(struct call *call));
/* Takes the result of call_sync_or_give_up. Returns whether there is no leader, and then counts a stale read. */
bool close_to_open_gives_up(struct mount *mount, const struct result *result);

/* Call this when a lookup has found a znode in the directory `parent`. */
void close_to_open_found(fuse_req_t req, uint64_t parent, const struct node_stat *stat);

enum missing {
    MISSING_HERE,      /* The name is missing if a synced view lacks it. */
    MISSING_STALE,     /* The caller's path may lead to another directory by now. Answer with ESTALE. */
    MISSING_UNDECIDED, /* The calling thread has not gone to sleep yet. Ask again later. */
};
/* Call this outside the gate of cache.h when the view lacks a name in the directory `parent`. */
enum missing close_to_open_missing(fuse_req_t req, uint64_t parent, const char *name);

/* Returns an empty list of the names that other hosts have just removed from inodes that the kernel knows. The caller
 * frees the list with free(). */
struct lost_names *lost_names_new(void);
/* Follows the changes of an entry, unless mount->lost_names is NULL. The client thread calls it inside the gate. */
void lost_names_changed(struct mount *mount, const struct changes *changes);

#endif
