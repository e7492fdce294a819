/* writeback.h - the thread that commits the writes of files that stay open, by default a second after the write.
 *
 * Other hosts therefore see a log, a lock file or a swap file while its program runs, and a mount that is killed loses
 * at most the last second's writes. The thread sleeps until a commit or an alarm is due. The functions are thread-safe,
 * and no other lock is taken under theirs. */
#ifndef PACT_WRITEBACK_H
#define PACT_WRITEBACK_H

#include <stdbool.h>
#include <stdint.h>

struct mount;
struct writeback;

/* The thread calls `commit` at the time that writeback_schedule has set, and a last time when it stops. */
struct writeback *writeback_new(void (*commit)(struct mount *mount, bool stopping), struct mount *mount);
void writeback_free(struct writeback *writeback);  /* The thread must be stopped. */
bool writeback_start(struct writeback *writeback); /* Returns false if the thread cannot start. */
void writeback_stop(struct writeback *writeback);

/* Sets that time (CLOCK_MONOTONIC), in place of any earlier setting. */
void writeback_schedule(struct writeback *writeback, uint64_t due_ms);

/* Other work that waits for a time. The thread calls its function without a lock. */
struct alarm {
    uint64_t due_ms; /* when the commit is due, on CLOCK_MONOTONIC; 0: at once */
    /* Called once, and may free the alarm. `stopping` means that the mount is ending before the alarm was due. */
    void (*ring)(struct alarm *alarm, bool stopping);
    /* Unless this is 0, the alarm is also due once writeback_releases returns another number. */
    uint64_t releases;
    struct alarm *prev, *next;
};

/* Borrows the alarm until it rings. After writeback_stop it rings at once, in the caller's thread. */
void writeback_set_alarm(struct writeback *writeback, struct alarm *alarm);

/* These count the RELEASE requests that other calls may have waited for. The count is never 0. */
uint64_t writeback_releases(const struct writeback *writeback);
void writeback_count_release(struct writeback *writeback);

#endif
