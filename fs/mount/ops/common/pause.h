/* pause.h - lets a call wait for the end of an outage before the call has done anything.
 *
 * A paused call occupies no thread and no lock of the mount, and belongs to no session. So a signal can end the call,
 * and a lost session costs it nothing. The functions are thread-safe. */
#ifndef PACT_PAUSE_H
#define PACT_PAUSE_H

#include "fs/mount/ops/common/park.h"

/* The stages of an outage (enum client_outage) in which a call waits. */
enum pause_span {
    PAUSE_EARLY,      /* OUTAGE_BRIEF. The kernel has locked a directory for the call, which keeps readers out. */
    PAUSE_LATE,       /* OUTAGE_TOLERATED. Before that stage, the call can act without a replica. */
    PAUSE_THROUGHOUT, /* Both stages. */
    PAUSE_SPANS
};

struct pauses *pauses_new(void); /* The caller frees the result with free(). */
/* Resumes the calls whose wait is over. Call it at each turn of the client thread. */
void pauses_resume_due(struct mount *mount);

/* Returns whether the current request has to wait. A request that would fail after the outage too does not wait. */
bool pause_is_due(fuse_req_t req, enum pause_span span);
/* Returns the same for a shared lock, which a read-only mount may take too. */
bool pause_is_due_to_share(fuse_req_t req, enum pause_span span);
/* Returns the same for a request through a locked handle. A file without a name needs no replica. */
bool pause_is_due_for(fuse_req_t req, const struct handle *handle, enum pause_span span);
/* Returns whether a change of this znode's attributes may wait. For a directory, that would keep readers out. */
bool pause_suits_attributes(struct mount *mount, uint64_t id);

/* Parks the call. Its `finish` gets one of these codes:
 * - ERR_OK: the outage has changed, and the call begins again with pause_is_due.
 * - ERR_INTERRUPTED: a signal has ended the wait.
 * - ERR_NO_QUORUM: the mount stops, or LIMIT_PAUSED_CALLS are waiting. In that case the call is not parked. */
void pause_await_as(struct call *call, enum pause_span span, enum park_signals signals);
void pause_await(struct call *call, enum pause_span span); /* The wait is PARK_KILLABLE. */

#endif
