/* writeback.h - commits what is staged in files that stay open, a second after it was.
 *
 * So a log, a lock file or a swap file is seen by all while its program runs, and a mount that is killed loses
 * the last second's writes at most. One thread sleeps until the first handle or alarm is due. Thread-safe; its lock is
 * the innermost. */
#ifndef PACT_WRITEBACK_H
#define PACT_WRITEBACK_H

#include <stdbool.h>
#include <stdint.h>

struct handle;
struct writeback;

/* `commit` is called by the thread for a handle that has owed a commit for `after_ms` (0: DEFAULT_COMMIT_MS); it gets a
 * count of it. */
struct writeback *writeback_new(void (*commit)(struct handle *handle), uint32_t after_ms);
void writeback_free(struct writeback *writeback);  /* stopped */
bool writeback_start(struct writeback *writeback); /* false: no thread */
void writeback_stop(struct writeback *writeback);

/* Schedules a commit of the handle, unless one is scheduled already. */
void writeback_add(struct writeback *writeback, struct handle *handle);
/* Cancels the handle's scheduled commit, if any. */
void writeback_remove(struct writeback *writeback, struct handle *handle);
/* Returns the commit interval. */
uint32_t writeback_interval_ms(const struct writeback *writeback);

/* Other work that waits for a time or for a commit. The thread calls both functions without a lock. */
struct alarm {
    uint64_t due_ms; /* by CLOCK_MONOTONIC; 0: at once */
    uint64_t ino;    /* writeback_wake of this inode makes the alarm due; 0: none does */
    /* Returns a later time at which the alarm is due again, or 0 to let it ring. NULL: it rings when it is due. */
    uint64_t (*put_off)(struct alarm *alarm);
    /* Is called once, and may free the alarm. With `stopping` the mount ends, and the time has not come. */
    void (*ring)(struct alarm *alarm, bool stopping);
    struct alarm *prev, *next;
};

/* Borrows the alarm until it rings. After writeback_stop it rings at once, in the caller's thread. */
void writeback_set_alarm(struct writeback *writeback, struct alarm *alarm);
/* Makes the alarms of an inode due, because writes to it were committed or dropped. */
void writeback_wake(struct writeback *writeback, uint64_t ino);

#endif
