/* checkpoint.h - writes snapshots of the state to the disk. */
#ifndef PACT_HISTORY_CHECKPOINT_H
#define PACT_HISTORY_CHECKPOINT_H

#include "replica/runtime/loop/runtime.h"

void checkpoint_tick(struct replica *replica, uint64_t now_ms);
void checkpoint_stop(struct replica *replica); /* Waits for the worker, and abandons an unfinished snapshot. */
/* Writes a snapshot at a clean shutdown, after serving has stopped, so that the next start need not replay a long log.
 * A failure is reported, and loses only that snapshot. */
void checkpoint_last(struct replica *replica);

#endif
