/* readers.h - decides which of the FUSE threads wait for the kernel's next request, and how.
 *
 * Normally all idle threads sleep in read(2), and the kernel wakes them in turns. For a program that makes one call
 * right after another, that waking takes a third of each call's time. So while one program keeps the mount busy, one
 * thread serves it alone and busy-polls briefly after each reply. The other threads stand by, since the kernel would
 * wake any that is in read(2).
 *
 * Requests that follow a reply at once earn credit for busy polling. Late requests, and those of other programs, use it
 * up. A pause also ends busy polling. A handler that blocks looks like a pause, so it holds up other requests for at
 * most twice BUSY_POLL_WATCH_MS. */
#ifndef PACT_READERS_H
#define PACT_READERS_H

#include <semaphore.h>
#include <stdatomic.h>
#include <stdint.h>

/* Threads update it without a lock: a lost update only begins or ends busy polling a little sooner or later. */
struct readers {
    const void *_Atomic poller; /* Identifies the thread that serves alone. NULL if all threads read. */
    _Atomic uint32_t caller;    /* the thread whose requests earn credit */
    _Atomic unsigned credit;
    _Atomic uint64_t replied_ns; /* clock_ns of the last reply; 0 if a request has come since */
    _Atomic uint64_t resting_ns; /* Busy polling does not begin before this time. */
    _Atomic unsigned requests;   /* a count, which shows progress */
    _Atomic unsigned standing;   /* threads that stand by */
    sem_t called;                /* posted for each waiting thread when busy polling ends */
};

void readers_init(struct readers *readers);
/* Returns when the calling thread is to read the device. */
void readers_await(struct readers *readers, int device);
/* Notes that the calling thread has read a request made by the thread `caller`. The kernel's own requests, such as
 * RELEASE, have 0. */
void readers_received(struct readers *readers, uint32_t caller);
/* Notes that the calling thread, which may be any, is about to answer a request. */
void readers_replying(struct readers *readers);

#endif
