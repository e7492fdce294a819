/* alias.h - keeps a rename from succeeding on two hosts.
 *
 * The kernel answers rename(2) with 0, and sends no request, if both names lead to one inode. That happens if another
 * host makes the same rename between the two lookups. The second lookup therefore gets an *alias*, which is a second
 * node ID for the znode. The kernel then sends the rename, and the replicas decide by the names.
 *
 * If /proc hides the caller, any lookup of the new name may belong to such a rename. That doubt exists only if a
 * process has looked up the old name, and ends when a ghost gets the directory's lock, which the rename would hold. The
 * lookup waits for that. If the wait is in vain, the lookup gets the alias. ESTALE is no alternative, because the
 * kernel repeats only some calls, and those only once.
 *
 * An alias therefore has to serve any call. A request that names an alias is translated when it is read, and the kernel
 * caches no attributes or names of a znode while it has the alias. Only a watch on an alias does not work. */
#ifndef PACT_ALIAS_H
#define PACT_ALIAS_H

#include "fs/mount/base/mount.h"

enum alias_need {
    ALIAS_NEEDLESS,
    ALIAS_NEEDED,
    ALIAS_DOUBTFUL, /* The alias is needed, unless the caller waits for a ghost and then asks again. */
};

/* Judges a lookup that has found `stat`. The caller of these two is inside the gate of cache.h. */
enum alias_need alias_judge(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat);
/* Records the lookup in place of inodes_found, and returns the node ID for its entry. */
fuse_ino_t alias_found(fuse_req_t req, uint64_t parent, const char *name, uint64_t id);
/* Returns whether the caller has got an alias of the directory, or of its entry. A lookup does not show which name of a
 * rename it is for, so another rename can get an alias and succeed. Nobody watches an alias, so the ghosts have to
 * raise that rename's events. */
bool alias_is_used(fuse_req_t req, uint64_t parent, const char *name);
/* Tells that a local call has given a znode this name, so that no lookup takes that for another host's move. */
void alias_note_own_name(struct mount *mount, uint64_t parent, const char *name);

#endif
