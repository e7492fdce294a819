/* stale_opens.h - finds the read-only descriptors that got a removed file from the cache during an outage.
 *
 * An open for reading asks no replica. While the replicas are silent, it can find a file that another host has removed
 * and created again. A lock on the old file would keep nobody out, and flock(1) does not look at the path again.
 *
 * So a descriptor that is opened during a silence of a second is *unverified*, until the view has caught up. If the
 * file is gone by then, the descriptor is *stale*, and gets no exclusive lock. Both states are bits of the handover. */
#ifndef PACT_STALE_OPENS_H
#define PACT_STALE_OPENS_H

#include "fs/mount/files/handle.h"

struct stale_opens *stale_opens_new(void);
void stale_opens_free(struct stale_opens *opens); /* Call it after the client has ended. */

/* Notes the open of a file for reading, after handle_open. */
void stale_opens_note(struct handle *handle);
/* Has the unverified descriptors of the previous worker judged. Call it after the handles are restored. */
void stale_opens_restore(struct mount *mount);
/* Follows the beginning and the end of a silence. Call it in the client thread without a lock: at each turn, and before
 * stale_opens_judge. */
void stale_opens_watch(struct mount *mount);
/* Returns whether a descriptor is stale. The view must be current, as it is at the result of a request. */
bool stale_opens_judge(struct handle *handle);

#endif
