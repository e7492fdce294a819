/* alias.h - keeps a rename from succeeding on two hosts.
 *
 * The kernel answers rename(2) with 0, and sends no request, if both names lead to one inode. That happens if another
 * host makes the same rename between the two lookups. The second lookup therefore gets an *alias*, which is a second
 * node ID for the znode. The kernel then sends the rename, and the replicas decide by the names.
 *
 * The kernel may not cache an alias, and the mount does not count its lookups. A request that names an alias is
 * translated when it is read. */
#ifndef PACT_ALIAS_H
#define PACT_ALIAS_H

#include "fs/mount/base/mount.h"

bool alias_is(fuse_ino_t nodeid);
/* Returns the inode for which an alias stands. Any other node ID stays as it is. */
fuse_ino_t alias_resolve(fuse_ino_t nodeid);

/* Answers a lookup that has found `stat` with an alias, and returns true, if the lookup may be the second of such a
 * rename. The caller is inside the gate of cache.h. */
bool alias_reply(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat);
/* Returns whether the caller has got an alias of the directory, or of its entry. A lookup does not show which name of a
 * rename it is for, so another rename can get an alias and succeed. Nobody watches an alias, so the ghosts have to
 * raise that rename's events. */
bool alias_is_used(fuse_req_t req, uint64_t parent, const char *name);
/* Tells that a local call has given a znode this name, so that no lookup takes that for another host's move. */
void alias_note_own_name(struct mount *mount, uint64_t parent, const char *name);

#endif
