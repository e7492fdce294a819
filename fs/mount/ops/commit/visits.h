/* visits.h - holds the calls that wait for another process's rewrite (struct visit in buffer/written.h).
 *
 * Such a call is parked (park.h) for at most QUEUE_WAIT_MS. The machine of open files keeps the queue and that time,
 * because the calls must go on in their order, and the machine's clock stands still during a reload.
 *
 * A local disk never answers open(2), stat(2) or read(2) with EINTR. So a signal ends the wait only if it kills the
 * visit's thread or comes from that thread's keyboard. */
#ifndef PACT_VISITS_H
#define PACT_VISITS_H

#include "fs/mount/ops/common/call.h"

struct visit_terms {
    uint64_t
        *began_ms; /* Unless this is NULL, it gets the `began_ms` for the next try. It must live as long as the call. */
    uint64_t
        retried_id; /* If the kernel is repeating the call (retry.h), the znode that its path has led to. Else 0. */
};

/* Takes over the call, and copies the visit. The call's `finish` gets ERR_OK to try again, or else ERR_INTERRUPTED or
 * ERR_SESSION_EXPIRED. The caller holds no lock. */
void visits_wait(struct call *call, fuse_ino_t ino, const struct visit *visit, struct visit_terms terms);
/* Serves the timers of the open files, and then the calls that may go on. The thread of writeback.h calls it. With
 * `stopping`, all calls end. */
void visits_serve(struct mount *mount, bool stopping);
/* After a reload, each waiting request is handled from its beginning, but the kernel repeats a call only once. So for
 * each call with a `retried_id`, this records again where its path has led. Call it before inodes_export. */
void visits_restore_retries(struct mount *mount);

#endif
