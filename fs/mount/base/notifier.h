/* notifier.h - what the threads share whose notifications may block in the kernel (expiry.h, pages.h). */
#ifndef PACT_NOTIFIER_H
#define PACT_NOTIFIER_H

#include "fs/mount/base/mount.h"

enum { NOTIFIER_STOP_MS = 1000 }; /* A thread that has not ended after this time is left behind. */

/* Gives the calling thread its own descriptor table, with the session's device alone. The thread may be blocked in the
 * kernel when the process is killed, and must not keep open the files that the next worker locks. Unless the mount is
 * in the `background`, stderr stays open for the sanitizers. A failure is logged. */
void notifier_close_files(struct fuse_session *session, bool background);

#endif
