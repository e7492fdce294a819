/* loop.h - the threads that read the kernel's requests, and give them to libfuse.
 *
 * libfuse's own loop will not do, because a worker has to see each request and each reply: it takes requests from its
 * predecessor, and leaves the unanswered ones to its successor (inflow.h). */
#ifndef PACT_LOOP_H
#define PACT_LOOP_H

#include "fs/mount/worker/serving.h"

/* Returns false if a thread cannot be started. When the loop ends, as at an unmount, it calls options->ended once. */
bool loop_start(struct serving *serving);
/* Ends the threads that have started, and waits for them. */
void loop_stop(struct serving *serving);

#endif
