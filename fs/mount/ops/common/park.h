/* park.h - the way in which a request waits without a thread and without a lock.
 *
 * Each kind of wait has a structure that begins with `struct parked`, and keeps its own state behind that field. The
 * wait names a condition, and the event after which the condition may have changed. This module tests the condition,
 * and owns the deadline, the interrupt and the shutdown.
 *
 * The call's `finish` runs exactly once, in the thread of writeback.h, or in the caller's if that thread has stopped:
 *
 *   the wait ends because                            `finish` gets
 *   the condition or the deadline lets the call go   ERR_OK
 *   a signal has interrupted the call                ERR_INTERRUPTED
 *   the mount stops                                  `stop_code` */
#ifndef PACT_PARK_H
#define PACT_PARK_H

#include "fs/mount/base/writeback.h"
#include "fs/mount/ops/common/call.h"

/* Which of its caller's signals end a wait. */
enum park_signals {
    PARK_UNINTERRUPTIBLE,
    PARK_KILLABLE,      /* A signal that kills the caller or comes from its keyboard (process_is_interrupted). */
    PARK_INTERRUPTIBLE, /* Any signal. */
};

/* Times are those of clock_ms. */
struct parked {
    struct alarm alarm; /* It is private, and comes first so that a pointer to it can be cast to the structure. */
    struct call *call;
    /* Returns until when the call has to wait unless `event` occurs. UINT64_MAX means until the event, and a time that
     * is over lets the call go. The function runs without a lock, and never in two threads at once. */
    uint64_t (*blocked_until_ms)(struct parked *parked);
    struct eventcount *event;
    uint64_t deadline_ms; /* UINT64_MAX if there is none. */
    enum park_signals signals;
    int stop_code;                         /* With ERR_OK, the call goes on although the mount stops. */
    void (*leave)(struct parked *parked);  /* Unless this is NULL, it runs before `finish`, however the wait ends. */
    void (*cancel)(struct parked *parked); /* See park_watch_signals. */
    _Atomic bool is_interrupted;
};

/* Takes over the call, and copies the wait's structure of `size` bytes. The caller holds no lock. */
void park(const struct parked *wait, size_t size);
/* Only passes the call to the thread of writeback.h. Its `stop_code` is ERR_SESSION_EXPIRED. */
void park_briefly(struct call *call);

/* --- a wait in another module's queue ---
 *
 * If the order of the calls matters, a queue decides in place of a condition and a deadline. Its owner allocates the
 * wait's structure. */

/* Call this before the call is queued. Each interrupt then sets `is_interrupted`, and runs `cancel`, which asks the
 * queue to give the call up. An interrupt can come too early for that, so test `is_interrupted` once the call is
 * queued. */
void park_watch_signals(struct parked *parked);
/* Ends the wait: runs `finish` in the caller's thread, and frees the call and the wait's structure. */
void unpark(struct parked *parked, bool stopping);
/* Serves in place of unpark if the wait outlives its `finish`. After this call, no `cancel` runs any more. */
void park_ignore_signals(struct parked *parked);

#endif
