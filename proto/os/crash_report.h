/* crash_report.h - lets a program say why it crashes.
 *
 * All replicas apply the same entries with the same code. So an entry that crashes one replica usually crashes all of
 * them, again at each start, and the operator needs that entry's zxid. The same holds for an entry that never ends, for
 * a snapshot, and for a read that a client repeats on the next replica. */
#ifndef PACT_CRASH_REPORT_H
#define PACT_CRASH_REPORT_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/base/bytes.h"

/* Each message about a bug that all replicas may share ends with this. */
#define SEE_ALL_FAIL_ALIKE "see \"All replicas fail alike\" in pactfs-operations(7)"
#define UNLOADABLE_ADVICE  "does not load, which is a bug. Restart no replica, and " SEE_ALL_FAIL_ALIKE

/* What the thread was doing. A read or a snapshot can run within an entry, and is then the cause. */
struct crash {
    uint64_t zxid;      /* of the entry that the thread was applying, or 0 */
    const char *client; /* the address of the ZooKeeper client whose read the thread was answering, or NULL */
    struct bytes path;  /* of that read; it may be empty */
    bool in_snapshot;   /* The thread was writing or loading a snapshot. */
    bool lacks_memory;
};

/* Makes each signal of a crash call `explain`, unless that signal has a handler already. `explain` may log, and has a
 * few seconds for that. The signal then ends the process. An overflow of the stack is explained only in the calling
 * thread. */
void crash_report_install(void (*explain)(struct crash crash));
/* Says that this thread begins to apply an entry, or with 0 that the thread has finished. */
void crash_report_set_zxid(uint64_t zxid);
/* Says the same of a ZooKeeper client's read, which ends with a `client` of NULL. Both texts are borrowed until then.
 */
void crash_report_set_read(const char *client, struct bytes path);
/* Says the same of work on a snapshot. */
void crash_report_set_snapshot(bool has_begun);

/* The entry that the process is applying. After crash_report_install, only one thread may apply entries. */
struct current_entry {
    uint64_t zxid; /* 0 between two entries, and while a read or a snapshot runs within an entry */
    uint64_t elapsed_ms;
    bool is_hanging; /* The entry has taken far longer than any entry should. */
};
/* Any thread and any signal handler may call this. */
struct current_entry crash_report_current_entry(void);

#endif
