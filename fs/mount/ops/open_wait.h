/* open_wait.h - makes an open for reading wait for what other processes on this host have written to the file.
 *
 * A file that is written within a second must be seen whole, so the reader waits until the writer's first second is
 * over. The reader then forces a commit. If the replicas do not answer, the reader gets the last committed version. */
#ifndef PACT_OPEN_WAIT_H
#define PACT_OPEN_WAIT_H

#include "fs/mount/ops/common/call.h"

/* Returns whether the file has uncommitted writes that the caller does not see. */
bool open_must_wait(fuse_req_t req, fuse_ino_t ino);
/* Takes over a call of call_opening, and runs its `again` once those writes are committed. It occupies no thread
 * meanwhile. */
void open_wait(struct call *call);

#endif
