/* retention.h - how many snapshots, and so how much of the log, a replica keeps for those who look into the past
 * (past.h). A moment can be shown if a snapshot from before it is there, or the log from its beginning. */
#ifndef PACT_RETENTION_H
#define PACT_RETENTION_H

#include "replica/store/store.h"

struct retention;

/* The past is to go back by span_ms, as long as that takes no more than max_bytes of the disk. Never NULL. */
struct retention *retention_new(uint64_t span_ms, uint64_t max_bytes);
void retention_free(struct retention *retention); /* NULL is allowed */

/* Reads the beginning of each snapshot that it does not know yet. Called at the start, when they may be many. */
void retention_note_snapshots(struct retention *retention, struct store *store);
/* Tells the store how many snapshots to keep when the next one is done. now_ns is the stamp of the newest entry.
 * Returns true when max_bytes, or LIMIT_HISTORY_SNAPSHOTS, makes the past shorter than it is to be: once, and again
 * only after the past has had its whole span. */
bool retention_plan(struct retention *retention, struct store *store, int64_t now_ns);

#endif
