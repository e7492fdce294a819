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

/* Counts the occurrences of an event. A waiter reads the count before it tests its condition, and gives that count to
 * its alarm. So no occurrence is missed. Begins as {0}. */
struct eventcount {
    _Atomic uint64_t count;
    _Atomic unsigned alarms; /* How many alarms wait for the event. */
};

/* Other work that waits for a time or an event. The thread calls its function without a lock. Alarms that are due
 * ring in the order in which they were set. */
struct alarm {
    uint64_t due_ms; /* On CLOCK_MONOTONIC. 0 means at once. */
    /* Called once, and may free the alarm. `stopping` means that the mount is ending before the alarm was due. */
    void (*ring)(struct alarm *alarm, bool stopping);
    struct eventcount *event; /* Unless this is NULL, the alarm is also due once the count differs from `seen`. */
    uint64_t seen;
    bool is_expedited;
    struct alarm *prev, *next;
};

/* Borrows the alarm until it rings. After writeback_stop it rings at once, in the caller's thread. */
void writeback_set_alarm(struct writeback *writeback, struct alarm *alarm);
/* Makes the alarm due at once, also if it is set later. */
void writeback_expedite(struct writeback *writeback, struct alarm *alarm);
/* Counts an occurrence of the event. It takes no lock unless an alarm waits for the event. */
void writeback_notify(struct writeback *writeback, struct eventcount *event);

#endif
