/* conflicts.h - new files of other hosts that have made a call on this mount fail with EEXIST.
 *
 * A new file is hidden from other hosts until its first commit, but takes its name at once. A program that gets EEXIST
 * expects to find the file, as lock libraries do. So from then on, a lookup of the name waits for that commit. Showing
 * the file earlier would show it empty, and an empty pid file looks like a stale lock.
 *
 * The functions are thread-safe. */
#ifndef PACT_CONFLICTS_H
#define PACT_CONFLICTS_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/ops/common/call.h"

struct conflicts *conflicts_new(void); /* The caller frees the result with free(). */

/* Tells that the replicas have refused to make this name. Only the last LIMIT_CONFLICTS hidden files are kept. */
void conflicts_note(struct mount *mount, uint64_t parent, const char *name);
/* Returns whether a lookup that has not found the name has to wait. Call it outside the gate of cache.h. */
bool conflicts_hide(fuse_req_t req, uint64_t parent, const char *name);
/* Takes over a call of call_new_resuming, and runs its `again` once the file is committed or gone. After QUEUE_WAIT_MS
 * the call fails with ETIMEDOUT instead. `name` must live as long as the call. */
void conflicts_await(struct call *call, uint64_t parent, const char *name);

void conflicts_export(const struct conflicts *conflicts, struct checkpoint *checkpoint);
void conflicts_import(struct conflicts *conflicts, struct checkpoint *checkpoint);

#endif
