/* stale_reads.h - counts and logs the calls that consistency=open answers from the view, because no member of the
 * ensemble has a leader. The functions are thread-safe. */
#ifndef PACT_STALE_READS_H
#define PACT_STALE_READS_H

#include <stdatomic.h>
#include <stdint.h>

/* It begins as {0}. */
struct stale_reads {
    _Atomic uint64_t total;
    _Atomic uint64_t in_outage; /* How many of them have come since a leader last answered. */
};

/* Counts a call before it is answered. The first call of an outage is logged. */
void stale_reads_count(struct stale_reads *reads);
/* Logs the number of calls in the outage, if there were any. Call it when a leader answers again. */
void stale_reads_end(struct stale_reads *reads);

#endif
