/*
 * share.h - how principals share limited resources: links, sessions, and the locks of one znode.
 *
 * A limit applies to each principal, and all principals together may use a third more than the limit. A principal
 * without full access must leave free a quarter of the slots that the others do not use, so it never takes the last
 * slot. Principals with full access have SHARE_RESERVE extra slots, and replica.key has that many more again.
 */
#ifndef PACT_SHARE_H
#define PACT_SHARE_H

#include "replica/state/state.h"

enum share_rank { SHARE_LIMITED, SHARE_FULL_ACCESS, SHARE_REPLICA_KEY };

enum share_rank share_rank_of(const struct state *state, uint64_t principal);
/* Returns whether a principal that uses `own` slots may take another. `all` counts every used slot, its own too. */
bool share_allows(enum share_rank rank, uint64_t own, uint64_t all, uint64_t limit);

#endif
