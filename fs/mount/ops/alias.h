/* alias.h - keeps a rename from succeeding on two hosts.
 *
 * The kernel answers rename(2) with 0, and sends no request, if both names lead to one inode. That happens if another
 * host makes the same rename between the two lookups. The second lookup therefore gets an *alias*, which is a second
 * node ID for the znode. The kernel then sends the rename, and the replicas decide by the names.
 *
 * The kernel may not cache an alias, and the mount does not count its lookups. A request that names an alias is
 * translated when it is read.
 *
 * If /proc hides the caller, any lookup of the new name may belong to such a rename. But a watch on an alias would get
 * no events, so the alias is the last resort:
 *
 * 1. The lookup waits for a ghost to get the directory's lock, which such a rename would hold.
 * 2. If no ghost gets the lock, the lookup probably holds the lock itself, and gets ESTALE. The kernel repeats the
 *    call, which waits for the ghost on its way into the directory. A rename then fails, because its source is gone.
 * 3. A repetition that is still in doubt gets the alias. */
#ifndef PACT_ALIAS_H
#define PACT_ALIAS_H

#include "fs/mount/base/mount.h"

bool alias_is(fuse_ino_t nodeid);
/* Returns the inode for which an alias stands. Any other node ID stays as it is. */
fuse_ino_t alias_resolve(fuse_ino_t nodeid);

enum alias_verdict {
    ALIAS_NEEDLESS, /* The lookup is not the second of such a rename. */
    ALIAS_GIVE,     /* The caller answers with alias_reply. */
    ALIAS_WAIT,     /* The caller leaves the gate, and looks the name up again in a moment. */
    ALIAS_REFUSE,   /* The caller answers with alias_refuse. */
};

/* What a lookup keeps from one verdict to the next. */
struct alias_doubt {
    uint64_t until_ms; /* When its wait ends (CLOCK_MONOTONIC), or 0 before the first verdict. */
    bool is_repeated;  /* The kernel may be repeating the call (retry.h). */
};

/* Judges a lookup that has found `stat`. The caller of these three is inside the gate of cache.h. */
enum alias_verdict alias_judge(fuse_req_t req, uint64_t parent, const char *name, const struct node_stat *stat,
                               struct alias_doubt *doubt);
void alias_reply(fuse_req_t req, const struct node_stat *stat);
void alias_refuse(fuse_req_t req, uint64_t parent, uint64_t id);

/* Tells that the kernel is made to repeat a change of a name in the directory. */
void alias_note_repetition(struct mount *mount, fuse_ino_t directory);
/* Returns whether the caller has got an alias of the directory, or of its entry. A lookup does not show which name of a
 * rename it is for, so another rename can get an alias and succeed. Nobody watches an alias, so the ghosts have to
 * raise that rename's events. */
bool alias_is_used(fuse_req_t req, uint64_t parent, const char *name);
/* Tells that a local call has given a znode this name, so that no lookup takes that for another host's move. */
void alias_note_own_name(struct mount *mount, uint64_t parent, const char *name);

#endif
