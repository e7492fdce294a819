/*
 * audit_keep.h - keeps the audit trail of a replica with --history, so that `pactctl log` outlasts a history that one
 * client has filled.
 *
 * The trail is in memory, and gets each change when it is applied. Its file is replaced before each snapshot. The
 * log after the newest snapshot is never dropped, so a start finds every change in the file or in that log.
 *
 * No failure in here stops the replica. Without --history, all functions do nothing.
 */
#ifndef PACT_AUDIT_KEEP_H
#define PACT_AUDIT_KEEP_H

#include "replica/runtime/loop/runtime.h"

/* Reads the file, or removes the file if span_ms is 0. Call it once the store is open, before the state is loaded. */
void audit_keep_open(struct replica *replica, uint64_t span_ms);
void audit_keep_close(struct replica *replica);

/* Call the first function before each entry is applied to the current state, and one of the others afterwards. An
 * entry that a start replays may be uncommitted. */
void audit_keep_applying(struct replica *replica, const struct entry *entry);
void audit_keep_applied(struct replica *replica, const struct entry *entry, const struct result *result);
void audit_keep_replayed(struct replica *replica, const struct entry *entry, const struct result *result);

/* Appends an image of the trail up to the oldest snapshot, unless the history reaches back for its whole span. */
void audit_keep_copy(struct replica *replica, uint64_t zxid, int64_t stamp_ns, struct buffer *image);

/* A save has three steps. The first needs a committed state, and fills checkpoint.trail if the disk has room. Only
 * the second may run in a worker. The third empties checkpoint.trail and reports a failure. */
void audit_keep_begin_save(struct replica *replica);
void audit_keep_write(struct replica *replica);
void audit_keep_end_save(struct replica *replica);
void audit_keep_save(struct replica *replica); /* Makes all three steps. */

uint64_t audit_keep_bytes(const struct replica *replica); /* about the disk space that a save needs */
/* Removes the file, because the state needs its space. The trail stays in memory. */
void audit_keep_yield(struct replica *replica);

#endif
