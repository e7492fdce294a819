/* release.h - ends handles that the kernel does not release. Both functions take over a handle's lock and count. */
#ifndef PACT_RELEASE_H
#define PACT_RELEASE_H

#include "fs/mount/files/handle.h"

/* Ends a handle that the kernel never saw, or that was lost with its worker. Commits nothing, and removes an unborn
 * file that nobody else is writing. */
void release_unseen(struct handle *handle);
/* Retries removing a handle's unborn file after an attempt that reached no replica. */
void release_again(struct handle *handle);

#endif
