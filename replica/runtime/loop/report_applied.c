#include "replica/runtime/loop/report_applied.h"

#include <stdarg.h>
#include <stdio.h>

enum { LATE_NS = 1000000000, TEXT_BYTES = 900 }; /* The text leaves room in a line for the time of the entry. */

void report_applied(const struct replica *replica, const char *format, ...)
{
    const int64_t stamp_ns = state_stamp_ns(replica->state);
    char text[TEXT_BYTES], stamp[REPORT_TIME_BYTES];
    va_list args;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (replica->serving && stamp_ns > clock_wall_ns() - LATE_NS) {
        report(REPORT_INFO, "%s", text);
        return;
    }
    report_time(stamp_ns, stamp);
    report(REPORT_INFO, "%s (replayed: that was at %s)", text, stamp);
}
