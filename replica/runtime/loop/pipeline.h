/* pipeline.h - the write path: proposed or received → appended → durable → committed → applied. */
#ifndef PACT_PIPELINE_H
#define PACT_PIPELINE_H

#include "replica/runtime/loop/runtime.h"

/* On the leader, gives a request its zxid and appends it. `place` has session, number, awaited and author (all 0 for
 * the replicas' own requests). Returns ERR_OK, ERR_NO_QUORUM (this replica does not lead), ERR_TOO_BIG, ERR_NO_SPACE,
 * or ERR_IO (the replica ends). */
int pipeline_propose(struct replica *replica, const struct entry *place, struct bytes request);
/* Proposes a request of the replicas themselves. A follower forwards it to the leader. */
int pipeline_propose_own(struct replica *replica, const struct request *request);
/* Appends an entry that already has its zxid. Returns false if that fails. */
bool pipeline_append(struct replica *replica, uint64_t zxid, struct bytes entry);
/* Makes durable what was appended, and tells Zab. */
void pipeline_sync(struct replica *replica);
/* Does the same, but does not wait for a slow disk. A later call tells Zab then. */
void pipeline_sync_soon(struct replica *replica);
/* Starts this turn's time budget for applying entries. */
void pipeline_allow_time(struct replica *replica);
/* Applies the entries that Zab has delivered while this turn has time. Returns true if more remain. */
bool pipeline_apply(struct replica *replica);
/* Returns whether such an entry is not applied yet. */
bool pipeline_lags(const struct replica *replica);
/* Returns the zxid of the newest entry that mounts may be shown. */
uint64_t pipeline_applied(const struct replica *replica);
/* Removes the entries after zxid from the log and from memory. Returns true if the state has applied some of them, and
 * needs start_reload. */
bool pipeline_cut(struct replica *replica, uint64_t zxid);
/* Takes the replica out of service until pipeline_retry finds space. Nothing may be appended and not synced. */
void pipeline_disk_full(struct replica *replica, const char *cause);
/* Does the same for a replica that has not begun yet, and whose last run could not save an epoch. */
void pipeline_lacks_epoch_space(struct replica *replica);
/* Checks whether a full disk has space again, and returns true if it has. A leader then takes no requests until
 * ensemble_caught_up. */
bool pipeline_retry(struct replica *replica, uint64_t now_ms);
/* Returns whether the state has entries that the log on disk still lacks (replica/zab/stall.c). */
bool pipeline_is_ahead_of_disk(const struct replica *replica);

#endif
