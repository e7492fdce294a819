/* lost_entries.h - the sequential entries that processes have lost with the last session.
 *
 * A mount that is cut off keeps those entries in its view, so a script that lists its queue would see itself first for
 * ever. A fenced caller's listing therefore omits the caller's own entry. The listing shows all other entries, and
 * never fails, because a waiter would take either for its turn. */
#ifndef PACT_LOST_ENTRIES_H
#define PACT_LOST_ENTRIES_H

#include "fs/mount/base/mount.h"

struct lost_entry {
    uint64_t id, directory;
    pid_t owner;
};

/* Takes over the list in place of the last one. An empty list changes nothing, because a loss may be told twice. */
void lost_entries_replace(struct mount *mount, struct lost_entry *list, size_t count);
/* Returns the entry that a listing of the directory omits for this thread, or 0. That is the only entry of the thread's
 * process there, or else of its nearest ancestor with any. It is cheap as long as nobody is fenced. */
uint64_t lost_entries_find(struct mount *mount, pid_t tid, uint64_t directory);

#endif
