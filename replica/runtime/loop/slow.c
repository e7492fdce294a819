#include "replica/runtime/loop/slow.h"

#include <inttypes.h>

#include "proto/base/limits.h"
#include "proto/os/report.h"

enum { TOLD_MS = 10000 }; /* the least time between two log lines */

bool slow_note(struct slow *slow, uint64_t ns, uint64_t now_ms)
{
    if (ns < LIMIT_SLOW_MS * 1000000ull)
        return false;
    slow->count++;
    if (ns > slow->worst_ns)
        slow->worst_ns = ns;
    if (slow->told_ms != 0 && now_ms < slow->told_ms + TOLD_MS)
        return false;
    report(REPORT_WARN, "slow: %s took %" PRIu64 " ms, the longest of %" PRIu64 ": %s", slow->what,
           slow->worst_ns / 1000000, slow->count, slow->advice);
    slow->told_ms = now_ms;
    slow->count = slow->worst_ns = 0;
    return true;
}
