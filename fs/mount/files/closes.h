/* closes.h - reports the closes that no commit carries, so that other hosts' watchers get IN_CLOSE_WRITE.
 *
 * An append is committed before its writer closes the file, so the close needs a request of its own. A script that adds
 * line after line to a log would take two transactions for each line. If a file is closed again within CLOSE_HELD_MS,
 * the report is therefore held back for that long, and the next write to the file carries it (WRITE_REOPENS). Any other
 * change sends the report first, which keeps the order of the events.
 *
 * Invariants:
 * 1. At most one report is held, and it is that of the last close.
 * 2. The alarm is set while a report is held.
 *
 * The functions are thread-safe, and nobody waits for a report. */
#ifndef PACT_CLOSES_H
#define PACT_CLOSES_H

#include <stdbool.h>
#include <stdint.h>

struct closes;
struct mount;

struct closes *closes_new(struct mount *mount);
void closes_free(struct closes *closes); /* The thread of writeback.h must be stopped. */

/* Tells that a writer has closed the znode. */
void closes_add(struct closes *closes, uint64_t id);
/* Sends a report at once, and repeats it for as long as there is no majority. */
void closes_send(struct closes *closes, uint64_t id);
/* Sends the held report, if there is one. */
void closes_flush(struct closes *closes);
/* Returns whether a report of this znode was held. The caller's write carries it then, and the caller calls closes_send
 * if that write fails. */
bool closes_take(struct closes *closes, uint64_t id);

#endif
