/* phases.h - moves a host through the phases of its journal (replica/backup/switch_journal.h), in both directions.
 *
 * Each step can be repeated, and a phase is recorded before its first change. The caller holds the replica's lock. The
 * functions return an exit code, and print a message first unless the code is EXIT_DONE. */
#ifndef PACT_SWITCH_PHASES_H
#define PACT_SWITCH_PHASES_H

#include "fs/pactctl/switch/switch.h"

/* Writes a new journal in SWITCH_CONVERTING, or keeps the time of an existing one, and fences ZooKeeper. */
int phases_begin(struct switch_run *run, struct zk_seat seat);
/* Creates the empty subdirectory for the new store. The caller closes `draft`. */
int phases_begin_store(const struct switch_run *run, struct local_dir *draft);
/* Goes on to SWITCH_DONE, once the new store is complete. The former store is kept in former-TIME. */
int phases_finish(struct switch_run *run);
/* Goes from SWITCH_CONVERTING to SWITCH_DONE with the store that is in place. */
int phases_skip(struct switch_run *run);
/* Returns false if somebody has deleted the files of ZooKeeper that phases_undo needs. */
bool phases_can_undo(const struct switch_run *run);
/* Puts the former store and ZooKeeper's files back, and removes the journal. */
int phases_undo(struct switch_run *run);
/* Removes a journal whose switch is over. */
int phases_forget(struct switch_run *run);

/* Fences ZooKeeper's directories outside a journal. */
int phases_fence(struct switch_run *run);
/* Removes what an unfinished to-zookeeper has written beside those directories. With -n it does nothing. */
int phases_discard_drafts(const struct switch_run *run);

#endif
