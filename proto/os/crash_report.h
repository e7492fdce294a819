/* crash_report.h - lets a program say why it crashes.
 *
 * All replicas apply the same entries with the same code. So an entry that crashes one replica usually crashes all of
 * them, again at each start, and the operator needs that entry's zxid. */
#ifndef PACT_CRASH_REPORT_H
#define PACT_CRASH_REPORT_H

#include <stdbool.h>
#include <stdint.h>

/* Each message about a bug that all replicas may share ends with this. */
#define SEE_ALL_FAIL_ALIKE "see \"All replicas fail alike\" in pactfs-operations(7)"
#define UNLOADABLE_ADVICE  "does not load, which is a bug. Restart no replica, and " SEE_ALL_FAIL_ALIKE

struct crash {
    uint64_t zxid; /* of the entry that the thread was applying, or 0 */
    bool lacks_memory;
};

/* Makes each signal of a crash call `explain`, unless that signal has a handler already. `explain` may log, and has a
 * few seconds for that. The signal then ends the process. An overflow of the stack is explained only in the calling
 * thread. */
void crash_report_install(void (*explain)(struct crash crash));
/* Says that this thread begins to apply an entry, or with 0 that the thread has finished. */
void crash_report_set_zxid(uint64_t zxid);

#endif
