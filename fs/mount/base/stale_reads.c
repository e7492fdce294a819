#include "fs/mount/base/stale_reads.h"

#include <inttypes.h>

#include "fs/mount/base/log.h"

void stale_reads_count(struct stale_reads *reads)
{
    atomic_fetch_add(&reads->total, 1);
    if (atomic_fetch_add(&reads->in_outage, 1) == 0)
        log_line("consistency=open: no member that answers has a leader, so opens are stale and may read older data");
}

void stale_reads_end(struct stale_reads *reads)
{
    const uint64_t count = atomic_exchange(&reads->in_outage, 0);
    if (count)
        log_at(LOG_INFO, "consistency=open: opens are fresh again, after %" PRIu64 " stale reads", count);
}
