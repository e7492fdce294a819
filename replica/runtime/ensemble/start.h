/* start.h - loads a replica's state from its disk. */
#ifndef PACT_ENSEMBLE_START_H
#define PACT_ENSEMBLE_START_H

#include "replica/runtime/loop/runtime.h"

/* Loads the snapshot and the log, and starts Zab with that history. On error, `text` says what is wrong. */
int start_load(struct replica *replica, char *text, size_t text_len);
/* Reloads a replica that has no leader, like start_load, after its disk or its list of voters was changed. */
int start_again(struct replica *replica, char *text, size_t text_len);
/* Does the same without reloading the state, which must be that of the newest snapshot, with no entry after it. */
void start_zab_again(struct replica *replica);
/* Ends everything that reads the state, which is about to be replaced. The next turn may admit new readers. */
void start_release_state(struct replica *replica);
/* Resets what depends on the state, after the state was replaced. */
void start_over(struct replica *replica);
/* Reloads the state from disk after applied entries were cut from the log. Ends the replica if that fails. */
void start_reload(struct replica *replica);

#endif
