/* roster.h - finds the ensemble of this replica, and keeps the links to its members. */
#ifndef PACT_ENSEMBLE_ROSTER_H
#define PACT_ENSEMBLE_ROSTER_H

#include "replica/runtime/leader/members.h"

/* --- the start --- */

/* Makes replica->ensemble.roster, once replica->given_members is set. */
void members_new(struct replica *replica, const struct replica_options *options);
void members_free(struct replica *replica);
/* Applies the rule to the loaded state. Returns ERR_OK, or the error that keeps the replica from starting. */
int members_open(struct replica *replica, const struct replica_options *options, char *text, size_t text_len);
/* Applies the rule to what the peers have answered so far. It may replace the state and Zab, or end the replica. */
void members_decide(struct replica *replica);
/* Runs members_decide and members_follow every TICK_MS, between two turns. */
void members_tick(struct replica *replica, uint64_t now_ms);
/* Returns whether the rule has let this replica found an ensemble. */
bool members_may_found(const struct replica *replica);
/* Returns whether this replica waits to replace that cluster by a backup, and so must not join that cluster. */
bool members_replace(const struct replica *replica, const uint8_t *cluster);
/* Returns whether votes are counted by adopt_overriding_list, and not by the logged list. */
bool members_overridden(const struct replica *replica);
/* Returns whether the replica may talk only to peers that have a logged list. */
bool members_await_list(const struct replica *replica);

/* --- what peers say --- */

/* Fills in what a greeting says about the members. */
void members_greeting(const struct replica *replica, struct peer_hello *hello);
/* Takes note of a peer's greeting. Returns false if the greeting must not be answered, because the replica ends. */
bool members_greeted(struct replica *replica, struct member *member, const struct peer_hello *hello);
/* Returns whether the peer that has greeted on this link is the original of a copy to which its member has moved.
 * `identity` is that of the peer's data directory. */
bool members_is_left_behind(const struct replica *replica, const struct member *member, const uint8_t *identity);
/* Takes an introduction (proto/net/introduction.h). `arg` is the replica. */
void members_introduced(void *arg, uint32_t id, const void *bytes, size_t len);
/* Takes note of frames from a replica that is no member here. */
void members_knocked(struct replica *replica, uint32_t id);

/* --- periodic work --- */

/* Keeps links to the listed members and to no others. It runs periodically, between two turns. */
void members_follow(struct replica *replica, uint64_t now_ms);
/* Periodically finds out why no leader can be elected, and reports it once. `alone` means that there
 * has been no leader for a while. */
void status_look(struct replica *replica, bool alone);

#endif
