/* share.h - how principals share what is limited: links, sessions, and the locks of one znode.
 *
 * A limit holds for each principal, and all principals together may have a third more. A principal without full access
 * leaves at least a quarter of what the others have left, so it never takes the last place. Principals with full access
 * have SHARE_RESERVE further places, and replica.key has as many again. */
#ifndef PACT_SHARE_H
#define PACT_SHARE_H

#include "replica/state/state.h"

enum share_rank { SHARE_LIMITED, SHARE_FULL_ACCESS, SHARE_REPLICA_KEY };

enum share_rank share_rank_of(const struct state *state, uint64_t principal);
/* Returns whether a principal that has `own` places may take another, when `all` are taken, its own included. */
bool share_allows(enum share_rank rank, uint64_t own, uint64_t all, uint64_t limit);

#endif
