/* cache.h - which names and attributes the kernel may cache, and how they are invalidated before anybody sees the state
 * that replaces them.
 *
 * The kernel caches only with default_permissions and without consistency=linearizable; otherwise it asks every
 * time. */
#ifndef PACT_CACHE_H
#define PACT_CACHE_H

#include "fs/mount/base/mount.h"

struct cache;

/* Nothing is cached before cache_start. */
struct cache *cache_new(struct mount *mount);
/* Finds out what the kernel can do; call it once the mount answers. A worker that takes over calls it before answering,
 * which makes the kernel ask again for what it has cached. */
void cache_start(struct cache *cache);
/* Call this after the client is closed, when the tree no longer changes. A thread that is blocked in the kernel is left
 * behind. */
void cache_free(struct cache *cache);

/* --- for the handlers of requests --- */

/* These two enter and leave the gate, a read lock that keeps the tree from changing, so that a reply matches the tree.
 * A handler that replies with attributes or names holds it from reading the tree until the reply is written. Other
 * readers hold it while they read, unless they fill the page cache. Hold it briefly and never twice in one thread. The
 * client thread does not need it. */
void cache_begin_read(struct cache *cache);
void cache_end_read(struct cache *cache);

/* These return how many seconds the kernel may cache a reply: 0 or CACHE_S, which is long for a frequent caller but
 * runs out soon if nobody serves the mount. The first is for an inode's attributes, the second for the name by which a
 * lookup found a znode. `in_flux` is files_in_flux (file.h) of the inode. */
#define CACHE_S 1.0
double cache_attr_s(struct cache *cache, const struct node_stat *stat, bool in_flux);
double cache_name_s(struct cache *cache, uint64_t parent, const struct node_stat *stat);

/* Invalidates the kernel's cached attributes. Returns false if the kernel does not have the inode. */
bool cache_forget_attr(const struct mount *mount, uint64_t id);
/* Call this inside the gate, before the reply to a GETATTR that may belong to a stat. It takes the leaving names
 * (inode.h) out of the link count again. The kernel then shows the reply to the caller, but keeps its own count. */
void cache_show_links(struct cache *cache, fuse_ino_t ino, struct stat *attr);
/* Call this outside the gate, after an open has got its version. It returns when the kernel has no attributes of an
 * older version, so that fstat(2) agrees with read(2). */
void cache_opened(struct cache *cache, uint64_t id);
/* Call this before the reply to an O_TRUNC if the file has readers. The kernel sets its size to 0 a moment before it
 * stops answering fstat(2) from its cache. */
void cache_forget_size(const struct cache *cache, uint64_t id);
/* Call this when a thread commits data from write calls that have returned. Each of them made the kernel invalidate its
 * cached size and times, and it may not cache new ones while the file is being written here. */
void cache_written(struct cache *cache, uint64_t id);

/* A local call is about to change names in a directory: the kernel holds the directory's lock until it is answered. */
void cache_set_busy(struct cache *cache, uint64_t parent);
/* Returns whether a call that removes a name should first be answered with ESTALE. The kernel then looks its names up
 * again, uncached this time, and repeats the call (retry.h). This keeps the removed name out of the cache, where
 * nobody could expire it before the call ends. */
bool cache_must_ask(struct cache *cache, uint64_t parent, const char *name);
/* Call this inside the gate, for a request that holds the kernel's lock of the directory. No other call is then between
 * the two lookups of a rename into that directory (ops/alias.h). */
void cache_note_locked(struct cache *cache, uint64_t directory);

/* Returns until when a path through the directory may meet a name that is gone. The event `names_expired` can end that
 * earlier. Call it inside the gate. *ticket begins as 0, and keeps later names from prolonging the caller's wait. */
uint64_t cache_overdue_until_ms(struct cache *cache, uint64_t directory, uint64_t *ticket);

/* --- called in the client thread, for the client_events of the same names --- */

void cache_changing(struct cache *cache);
void cache_changed(struct cache *cache, const struct changes *changes);
/* After cache_replaced, the kernel may have names that are gone. So all names are overdue, until the missed changes
 * have passed cache_changed and cache_resynced follows. If those changes are not known, the names stay overdue for
 * CACHE_S. */
void cache_replaced(struct cache *cache);
void cache_resynced(struct cache *cache, bool knows_changes);

#endif
