/*
 * visibility.h - decides which paths a client may learn about. A file's permissions combine those of all its names, but
 * each name is revealed only to the clients that can reach it. The functions are pure.
 */
#ifndef PACT_ZK_VISIBILITY_H
#define PACT_ZK_VISIBILITY_H

#include "proto/jute/jute.h"
#include "replica/zk/watch/events.h"

/* A client that reads. */
struct viewer {
    uint64_t session;
    struct bytes ids;
    bool is_guest;      /* The client is in read-only mode, so the state may not know its session or its ids. */
    uint64_t principal; /* used only for a guest */
};

/* Works like access_allows. */
bool viewer_may(const struct state *state, const struct viewer *viewer, const struct node *name, unsigned perms);
/* Returns whether a client may learn that a path does not exist. */
bool may_see_missing(const struct state *state, const struct viewer *viewer, struct jute_bytes path);
/* Returns whether a client may read the znode at a path, or may learn that there is none. */
bool may_see_path(const struct state *state, const struct viewer *viewer, struct jute_bytes path);
/* Returns whether a session may receive an event. `state` is the state after the event's entry. */
bool may_see_event(const struct state *state, uint64_t session, const struct watch_event *event);

#endif
