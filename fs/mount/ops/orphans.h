/* orphans.h - new files that no open file will commit.
 *
 * A new file is invisible to other hosts until a handle commits it, and is removed if its last writer gives up. But a
 * create can take effect after its caller got an error, such as ETIMEDOUT. The file then has no handle. Without this
 * module it would stay until the session ends: visible on this host only, and blocking its name on all others. The same
 * would happen to a file that leaves the key's grants before its first commit, because its handles count it as removed.
 *
 * The functions run in the client thread, except where they say otherwise. */
#ifndef PACT_ORPHANS_H
#define PACT_ORPHANS_H

#include "fs/mount/base/mount.h"

struct orphans *orphans_new(void);
void orphans_free(struct orphans *orphans);

/* Watches a file until it is committed or removed. Any thread may call this. */
void orphans_watch(struct orphans *orphans, uint64_t id);
/* Watches the file that a create has made or found after its caller got ETIMEDOUT. The view may lack the file. */
void orphans_created_late(struct mount *mount, uint64_t id);
/* Watches the uncommitted files that this mount's session has created in an entry, and forgets those that the entry
 * has committed or removed. */
void orphans_changed(struct mount *mount, const struct changes *changes);
/* Watches the uncommitted files of a view that has just been loaded. */
void orphans_replaced(struct mount *mount);
/* Watches the files that the handles of the previous worker were creating. Call it before the handles are in
 * use, from any thread. */
void orphans_restore(struct mount *mount);
/* Removes or commits each watched file that was not open at two sweeps in a row. Call it when the client is idle. */
void orphans_sweep(struct mount *mount);

#endif
