/* clocks.h - the replica's use of timekeeper.h: it stamps entries, compares clocks with the other members, and reports
 * clocks that jump or disagree. */
#ifndef PACT_CLOCKS_H
#define PACT_CLOCKS_H

#include <stdio.h>

#include "replica/runtime/loop/runtime.h"

/* Call it once the state is loaded. */
void clocks_open(struct replica *replica);
/* On the leader, returns the clocks to give to zab_propose and zab_time. */
struct zab_clocks clocks_for_stamp(struct replica *replica);
/* Adds the time base to an entry that was just stamped, unless the log has that time base already. */
void clocks_add_base(struct replica *replica, struct entry *entry);
/* Returns whether the date has jumped, and no entry says so yet. */
bool clocks_need_entry(struct replica *replica);
/* Returns the stamp that the ensemble had at a date, going by the present offset. 0 stays 0. */
int64_t clocks_stamp_at(const struct replica *replica, int64_t date_ns);

/* Tells a member of this host's clocks, if the member is new enough to understand. */
void clocks_send(struct replica *replica, uint32_t id);
void clocks_hear(struct replica *replica, uint32_t id, const struct peer_clock *message);
/* Runs at each tick. It sends this host's clocks to the members, logs problems, and updates the notice. */
void clocks_look(struct replica *replica, uint64_t now_ms);
void clocks_print_metrics(const struct replica *replica, FILE *to);

#endif
