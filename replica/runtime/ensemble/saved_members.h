/* saved_members.h - keeps a copy of the list of members outside the data directory.
 *
 * --ensemble may still be the list of the replica's first day. For a first member that list has no other replica, so
 * with an empty data directory the replica would found a second cluster. The copy therefore takes the place of
 * --ensemble, until the operator changes --id or --ensemble. */
#ifndef PACT_SAVED_MEMBERS_H
#define PACT_SAVED_MEMBERS_H

#include "replica/runtime/loop/options.h"
#include "replica/runtime/loop/runtime.h"

/* Reads options->saved_members, once replica->configured_members is set. If the file has a list that counts,
 * options->members then has its voters and this replica, and borrows from the replica. Returns whether that is so. */
bool saved_members_open(struct replica *replica, struct replica_options *options);
/* Begins to write the file in the background if the list has changed. It runs at each tick. */
void saved_members_tick(struct replica *replica, uint64_t now_ms);
/* Call it after the loop has ended. */
void saved_members_free(struct replica *replica);

#endif
