/* retry.h - calls that are answered with ESTALE, so that the kernel follows their path again and repeats them.
 *
 * The kernel repeats a call once, and does not say that a request is the repetition. The repetition may also end in the
 * kernel, for example when permission is denied. So the mount can only expect it: for a short time, each lookup of the
 * thread first waits for all that is committed, and is not cached. An expectation that is wrong costs a round trip,
 * and never changes a result.
 *
 * Such a lookup finds what the path names during the call. The inode records that (inode_path.h). If another host
 * removes the file afterwards, the call acts as if it had come just before the removal, as on a local disk. */
#ifndef PACT_RETRY_H
#define PACT_RETRY_H

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

enum retry {
    RETRY_NONE,
    RETRY_EXPECTED, /* The thread's last such call got ESTALE. This one may still be a new call. */
    RETRY_CURRENT,  /* the path led to the znode during this call, or the thread came by a descriptor */
};

/* Ends the expectation. Call it once, when a handler begins. `id` is the znode that the path has led to, or 0.
 * If the worker is killed before it has answered, the next worker gets the same result for the resent request. */
enum retry retry_take(fuse_req_t req, uint64_t id);
/* Returns the same, but the expectation goes on. A lookup uses this, because the rest of its call is still to come. */
enum retry retry_peek(fuse_req_t req, uint64_t id);
/* Call this before answering ESTALE because the path to znode `id` is out of date. A thread that comes to the same
 * inode again without a lookup has it by a descriptor, as through /proc/self/fd. */
void retry_expect(fuse_req_t req, uint64_t id);
/* Call this instead if the lookups need not wait: the call names its target, and the replicas resolve the name. */
void retry_expect_by_name(fuse_req_t req);
/* The same for a request that libfuse has not seen. */
void retry_expect_thread(struct mount *mount, pid_t tid);

/* Returns whether a lookup of the caller must wait for all that is committed. */
bool retry_must_sync(fuse_req_t req);
/* Records that such a lookup has found the znode, which is counted already. */
void retry_found(fuse_req_t req, uint64_t id);

/* Call this in a worker that follows another worker, before any handler runs. */
void retries_take_over(struct mount *mount);

/* No call can be repeated during the pause of a reload, so the time of each expectation begins again at the import. */
void retries_export(struct mount *mount, struct checkpoint *checkpoint);
void retries_import(struct mount *mount, struct checkpoint *checkpoint);

#endif
