/* subscribe.h - a mount receives only the parts of the tree that are used on it. A call that needs a missing part waits
 * for it without occupying a thread, a lock, or the gate of cache.h. After NO_LEADER_GRACE_MS without a replica the
 * call gets ETIMEDOUT, never ENOENT or an empty list. Ghosts never wait.
 *
 * Sums and attributes are in the view already, and are only brought up to date. Without a replica, a call gets those
 * that the view has, as `cat` gets the content. */
#ifndef PACT_SUBSCRIBE_H
#define PACT_SUBSCRIBE_H

#include "fs/mount/ops/common/call.h"

/* What a call needs to know about a directory, or about the directories above a file. */
enum need {
    NEED_NAMES,      /* All its names, and its times and counts, which change with them. */
    NEED_ATTRIBUTES, /* Like NEED_NAMES, because a watch may follow. A mere stat(2) can do without the names. */
    NEED_SUMS,       /* The current size of its subtree. */
    NEED_ROOM,       /* Like NEED_SUMS, but only if a quota applies. */
};

/* Returns true if this mount has to fetch what `need` names for the znode. */
bool view_lacks(struct mount *mount, uint64_t id, enum need need);
/* Returns a call that continues with `again`, in the client thread, once the missing part has arrived. The caller fills
 * in what `again` needs, then calls subscribe_submit, or call_sync if what is missing is other hosts' latest changes.
 */
struct call *subscribe_call(fuse_req_t req, void (*again)(struct call *call));
void subscribe_submit(struct call *call, uint64_t id, enum need need);
/* Returns whether a call may go on with the view's sums, after this result of its subscription. */
bool sums_will_do(const struct mount *mount, const struct result *result);

#endif
