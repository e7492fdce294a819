/* lost_entries.h - the sequential entries that processes have lost with the last session.
 *
 * A mount that is cut off keeps those entries in its view, so a script that lists its queue would see itself first for
 * ever. A fenced caller's listing therefore omits the caller's own entry. The listing shows all other entries, and
 * never fails, because a waiter would take either for its turn. */
#ifndef PACT_LOST_ENTRIES_H
#define PACT_LOST_ENTRIES_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct lost_entry {
    uint64_t id, directory;
    pid_t owner;
};

struct lost_entries *lost_entries_new(void);
void lost_entries_free(struct lost_entries *entries);

/* Takes over the list in place of the last one. An empty list changes nothing, because a loss may be told twice. */
void lost_entries_replace(struct lost_entries *entries, struct lost_entry *list, size_t count);
/* Returns the only entry that the thread's process had in the directory, or else its nearest ancestor with any. Returns
 * 0 if there is none, or if that owner had several. A pid may have been reused, so the caller checks the fence. */
uint64_t lost_entries_find(struct lost_entries *entries, pid_t tid, uint64_t directory);

#endif
