/* crowds.h - lets the events of a directory catch up with local writers.
 *
 * A writer holds the kernel's lock of the directory until its commit. A ghost needs that lock too, and so gets only one
 * chance in each round of the writers. A directory whose events are behind is *crowded*, and the kernel may not cache
 * its attributes. A writer's first request then comes before the writer takes the lock, and that request can wait.
 *
 * The kernel does not say whether a thread holds the lock. If a waiting thread does, no other writer and no ghost gets
 * on, and that ends the wait. So a wrong guess costs CROWDS_IDLE_MS, and changes no result.
 *
 * The functions are thread-safe. Times are those of clock_ms. */
#ifndef PACT_CROWDS_H
#define PACT_CROWDS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

enum {
    CROWDS_CROWDED_MS = 1000, /* A directory stays crowded for this long after a writer has found its events behind. */
    CROWDS_IDLE_MS = 10,
};

struct crowds *crowds_new(void);
void crowds_free(struct crowds *crowds);

/* Beyond LIMIT_CROWDED directories at once, this does nothing. */
void crowds_set_crowded(struct crowds *crowds, uint64_t directory, uint64_t now_ms);
/* With directory 0, returns whether any directory is crowded. */
bool crowds_is_crowded(struct crowds *crowds, uint64_t directory, uint64_t now_ms);

/* Returns true only for a thread's first request since its last change of a name. */
bool crowds_admit(struct crowds *crowds, pid_t tid);
/* The kernel's request `unique` changes a name, and holds the directory's lock until the reply. */
void crowds_note_writer(struct crowds *crowds, pid_t tid, uint64_t directory, uint64_t unique);
void crowds_note_reply(struct crowds *crowds, uint64_t unique, uint64_t now_ms);
/* Returns until when a wait for the directory's events can be of use. `first_job` names the oldest of them. */
uint64_t crowds_moving_until_ms(struct crowds *crowds, uint64_t directory, uint64_t first_job, uint64_t now_ms);

#endif
