/* visits.h - holds the calls that wait for another process's rewrite (struct visit in buffer/written.h).
 *
 * Such a call occupies no thread and no lock. It goes on in the thread of writeback.h, after QUEUE_WAIT_MS at the
 * latest. A local disk never answers open(2), stat(2) or read(2) with EINTR. So a signal ends the wait only if it kills
 * the caller or comes from the caller's keyboard. */
#ifndef PACT_VISITS_H
#define PACT_VISITS_H

#include "fs/mount/ops/common/call.h"

/* Takes over the call, and copies the visit. The call's `finish` gets ERR_OK to try again with call->began_ms, or else
 * ERR_INTERRUPTED or ERR_SESSION_EXPIRED. The caller holds no lock. */
void visits_wait(struct call *call, fuse_ino_t ino, const struct visit *visit);
/* Serves the timers of the open files, and then the calls that may go on. The thread of writeback.h calls it. With
 * `stopping`, all calls end. */
void visits_serve(struct mount *mount, bool stopping);
/* After a reload, each waiting request is handled from its beginning, but the kernel repeats a call only once. So for
 * each call with `retried`, this records again that its path has led to `awaited`. Call it before inodes_export. */
void visits_restore_retries(struct mount *mount);

#endif
