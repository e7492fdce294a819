/* turn.h - flock(2) on ENTRY/.pact/turn, which is granted when no name is ahead of the entry (locks/line.h).
 *
 * The replicas know nothing of this lock, because the entry itself keeps others out. The first call hands the entry
 * over to the descriptor (processes/owner_keep.h). A grant changes no state, so a call that is interrupted, reloaded or
 * sent again simply begins anew.
 *
 * A view shows commits in order. So a view with the entry has all earlier entries that still exist, and a view without
 * an earlier entry has all that its holder committed. */
#ifndef PACT_TURN_H
#define PACT_TURN_H

#include "fs/mount/files/handle.h"

/* Answers the request, now or later. Takes over the handle's lock and reference. */
void turn_flock(struct handle *handle, fuse_req_t req, int operation);

#endif
