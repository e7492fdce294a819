/* sweep.h - says when to search a view that exceeds memory= again for something to drop.
 *
 * The kernel does not report that a directory is no longer used, so the search is repeated while the view is too large.
 * A search takes time in proportion to the number of names, and so does the pause after it. */
#ifndef PACT_SWEEP_H
#define PACT_SWEEP_H

#include "proto/base/limits.h"
#include "proto/os/clock.h"

/* Returns the time (clock.h) of the next search, after one that has just visited so many names. */
static inline uint64_t sweep_next_ms(uint64_t names)
{
    return clock_ms() + SWEEP_PAUSE_MS + names / SWEEP_NAMES_PER_MS;
}

#endif
