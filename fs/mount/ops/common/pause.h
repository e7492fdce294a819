/* pause.h - lets a call wait for the end of an outage before the call has done anything.
 *
 * A paused call occupies no thread and no lock of the mount, and belongs to no session. So a signal can end the call,
 * and a lost session costs it nothing. The functions are thread-safe. */
#ifndef PACT_PAUSE_H
#define PACT_PAUSE_H

#include "fs/mount/ops/common/call.h"

/* The stages of an outage (enum client_outage) in which a call waits. */
enum pause_span {
    PAUSE_EARLY,      /* OUTAGE_BRIEF. The kernel has locked a directory for the call, which keeps readers out. */
    PAUSE_LATE,       /* OUTAGE_TOLERATED. Before that stage, the call can act without a replica. */
    PAUSE_THROUGHOUT, /* Both stages. */
    PAUSE_SPANS
};

struct pauses *pauses_new(struct mount *mount);
/* Fails the paused calls, and all later ones. writeback_stop must follow. */
void pauses_stop(struct pauses *pauses);
void pauses_free(struct pauses *pauses);
/* Resumes the calls whose wait is over. Call it at each turn of the client thread. */
void pauses_resume_due(struct pauses *pauses);

/* Returns whether the current request has to wait. A request that would fail after the outage too does not wait. */
bool pause_is_due(fuse_req_t req, enum pause_span span);
/* Returns the same for a request through a locked handle. A file without a name needs no replica. */
bool pause_is_due_for(fuse_req_t req, const struct handle *handle, enum pause_span span);
/* Returns whether a change of this znode's attributes may wait. For a directory, that would keep readers out. */
bool pause_suits_attributes(struct mount *mount, uint64_t id);

/* Takes over the call. The caller holds no lock. The call's `finish` runs in the thread of writeback.h, with one of
 * these codes:
 * - ERR_OK: the outage has changed, and the call begins again with pause_is_due.
 * - ERR_INTERRUPTED: a signal has ended the wait. Any signal does so if call->lock.wait is set.
 * - ERR_NO_QUORUM: the mount stops, or LIMIT_PAUSED_CALLS are waiting. */
void pause_await(struct call *call, enum pause_span span);
/* Returns a call whose `finish` runs `again`, or replies with the error. The call gets a copy of the arguments. */
struct call *pause_call(fuse_req_t req, void (*again)(struct call *call), const void *arguments, size_t len);

#endif
