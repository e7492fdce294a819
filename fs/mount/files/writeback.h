/* writeback.h - commits what is staged in files that stay open, a second after it was.
 *
 * So a log, a lock file or a swap file is seen by all while its program runs, and a program that is killed loses what
 * it wrote last at most. One thread sleeps until the first handle is due. Thread-safe; its lock is the innermost. */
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

#endif
