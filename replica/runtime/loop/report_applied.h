/* report_applied.h - the line of the log for an entry that was just applied. */
#ifndef PACT_REPORT_APPLIED_H
#define PACT_REPORT_APPLIED_H

#include "replica/runtime/loop/runtime.h"

/* Logs at REPORT_INFO what the newest applied entry did. A replica that catches up applies entries long after they
 * happened, so the line then ends with the time of the entry. */
__attribute__((format(printf, 2, 3))) void report_applied(const struct replica *replica, const char *format, ...);

#endif
