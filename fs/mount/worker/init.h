/* init.h - answers INIT, the kernel's first request, which settles the features of the connection. */
#ifndef PACT_INIT_H
#define PACT_INIT_H

#include "fs/mount/base/mount.h"

/* Waits for INIT, and keeps it in the handover, unless an earlier worker has done so. Returns false if it fails. */
bool init_receive(struct handover *handover, int device);
/* Does that, gives INIT to the session, and answers the kernel. No other thread may use mount->fuse_fd meanwhile.
 * Returns false if it fails. */
bool init_answer(struct mount *mount, struct fuse_session *session);

#endif
