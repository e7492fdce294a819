/*
 * retention.h - decides how many snapshots, and so how much of the log, a replica keeps for history queries (past.h). A
 * moment can be shown if there is a snapshot from before it, or if the log is complete from its beginning.
 */
#ifndef PACT_RETENTION_H
#define PACT_RETENTION_H

#include "replica/store/store.h"

struct retention;

/* Keeps span_ms of history, as long as that takes no more than max_bytes of disk space. Never returns NULL. */
struct retention *retention_new(uint64_t span_ms, uint64_t max_bytes);
void retention_free(struct retention *retention); /* NULL is allowed */

/* Reads the stamp of each snapshot that is not known yet. Call it at the start, when there may be many. */
void retention_note_snapshots(struct retention *retention, struct store *store);
/*
 * Tells the store how many snapshots to keep when the next one is done. now_ns is the stamp of the newest entry.
 * Returns true when max_bytes or LIMIT_HISTORY_SNAPSHOTS first makes the history shorter than its span. It returns true
 * again only after the history has regained its whole span.
 */
bool retention_plan(struct retention *retention, struct store *store, int64_t now_ns);

#endif
