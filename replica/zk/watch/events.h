/*
 * events.h - turns the changes of an applied entry into watch events for ZooKeeper clients. The functions are pure.
 *
 * Mounts can make changes that ZooKeeper does not have. Replacing one file by another is reported as a change of data,
 * so that a service does not conclude that its configuration is gone. Moving a directory, or exchanging two, is
 * reported to the watchers below both paths.
 */
#ifndef PACT_ZK_EVENTS_H
#define PACT_ZK_EVENTS_H

#include "replica/state/state.h"
#include "replica/zk/watch/watches.h"

struct watch_event {
    int32_t type;      /* enum zk_event_type */
    struct bytes path; /* NUL-terminated; borrowed until `tell` returns */
    uint64_t zxid;
    /* These fields decide which clients may receive the event. See visibility.h. */
    const struct node *node;      /* NULL if the znode was deleted */
    const struct change *deleted; /* the change that deleted it, if `node` is NULL */
};

typedef void (*events_tell)(void *arg, struct watcher *watcher, const struct watch_event *event);

/*
 * Begins to deliver the events for `changes`, in their order, by calling `tell` for each watcher. A connection gets the
 * event of one change only once for each path. `state` is the state after the entry, and the changes must have been
 * recorded with `for_clients`. `tell` must not call any function of watches.h.
 *
 * The work is done in steps, because a closing session may delete many znodes with thousands of watchers each. Between
 * the steps, the caller must not change the state or the changes, add or remove a watch, or free a watcher.
 */
struct firing;
struct firing *events_begin(struct watches *watches, const struct state *state, const struct changes *changes,
                            events_tell tell, void *arg);
/* Does a small part of the work, and calls `tell` at most once. Returns false when all events are delivered. */
bool events_step(struct firing *firing);
void events_end(struct firing *firing); /* NULL is allowed */

#endif
