/* events.h - what ZooKeeper's clients are told when an entry has been applied. Pure.
 *
 * Mounts can do what no client of ZooKeeper can: put one file in another's place, move a directory, exchange two. The
 * former is a change of data, as a service must not think that its configuration is gone; the latter are told to
 * whoever watches something below either place. */
#ifndef PACT_ZK_EVENTS_H
#define PACT_ZK_EVENTS_H

#include "replica/state/state.h"
#include "replica/zk/watches.h"

struct watch_event {
    int32_t type;      /* enum zk_event_type */
    struct bytes path; /* NUL-terminated; borrowed until `tell` returns */
    uint64_t zxid;
    /* Only those who may read the znode are to hear of it: see sight.h. */
    const struct node *node;      /* NULL: it is gone */
    const struct change *deleted; /* then this has taken it away */
};

typedef void (*events_tell)(void *arg, struct watcher *watcher, const struct watch_event *event);

/* Tells what `changes` mean, in their order, to each who watches; what one change means is told to a connection once
 * for each path. The state is as the entry has left it, and the changes were made with `for_clients`. `tell` must not
 * call any function of watches.h. It goes in steps, as thousands may watch each of many znodes that go with a session.
 * In between state and changes stay as they are, no watch is added or removed, and no watcher is freed. */
struct firing;
struct firing *events_begin(struct watches *watches, const struct state *state, const struct changes *changes,
                            events_tell tell, void *arg);
/* Does a small part of the work, and calls `tell` at most once. False: there is nothing more to tell. */
bool events_step(struct firing *firing);
void events_end(struct firing *firing); /* NULL is allowed */

#endif
