/* status.h - describes the replica and its ensemble. */
#ifndef PACT_LEADER_STATUS_H
#define PACT_LEADER_STATUS_H

#include "replica/runtime/loop/runtime.h"

/* Fills in the answer to STATUS, which borrows from the replica and from `members` (MEMBERS_MAX elements). */
void status_fill(const struct replica *replica, struct message_member *members, struct message *message);
struct listed_status {
    struct message message; /* It borrows from the replica and from the other fields. */
    struct message_member members[LIMIT_ENSEMBLE];
    char addresses[LIMIT_ENSEMBLE][MEMBER_PLACE_BYTES];
};
/* Fills in a status that shows exactly the logged list of members. Returns false if no list is logged. */
bool status_fill_listed(const struct replica *replica, struct listed_status *to);
/*
 * Returns whether the tree contains all that the ensemble had committed when this replica last led or followed. That is
 * false for a new data directory, and while the first synchronisation is only partly received or applied. Such a tree
 * lacks names that exist, so it must not be shown to clients.
 */
bool status_was_up_to_date(const struct replica *replica);

#endif
