/* members_last_copy.h - saves this replica's last copy (replica/backup/last_copy.h), and knows those of its peers. */
#ifndef PACT_MEMBERS_LAST_COPY_H
#define PACT_MEMBERS_LAST_COPY_H

#include "replica/runtime/loop/runtime.h"

/* Saves the state, unless the file exists or the disk lacks room, and reports the outcome. The state must have the
 * whole log, and nothing else may be reading the state. */
void members_keep_last_copy(const struct replica *replica);
/* Finds the file that an earlier start has saved. */
void members_find_last_copy(struct replica *replica);
/* Notices that the operator has removed the file. It runs at each tick. */
void members_check_last_copy(struct replica *replica, uint64_t now_ms);
/* Takes the notice of a member's status, after member->report has been reset. */
void members_hear_last_copy(struct member *member, struct bytes notice);
/* Appends a line for each known file to a notice of `cap` bytes. Lines that do not fit are left out. */
void members_name_last_copies(const struct replica *replica, char *notice, size_t cap);

#endif
