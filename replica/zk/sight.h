/* sight.h - which paths a client may hear of. A file's rights are those of all its names, but each name is told only to
 * clients that reach it. Pure. */
#ifndef PACT_ZK_SIGHT_H
#define PACT_ZK_SIGHT_H

#include "proto/jute.h"
#include "replica/zk/events.h"

/* Returns whether a session may learn that a path leads nowhere. */
bool sight_of_missing(const struct state *state, uint64_t session, struct jute_bytes path);
/* Returns whether a session may read the znode at a path, or may learn that there is none. */
bool sight_of_path(const struct state *state, uint64_t session, struct jute_bytes path);
/* Returns whether a session may be told of an event. `state` is that after the event's entry. */
bool sight_of_event(const struct state *state, uint64_t session, const struct watch_event *event);

#endif
