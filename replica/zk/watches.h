/* watches.h - who of ZooKeeper's clients watches what, by path, as ZooKeeper has it. Pure.
 *
 * The watched names are a tree of their own, so that a recursive watch is met on the way down to a znode, and all that
 * is watched below a renamed directory can be listed. A watch takes 28 bytes and a place in a hash table, a watched
 * name about 80. events.h says what is told when an entry has been applied. */
#ifndef PACT_ZK_WATCHES_H
#define PACT_ZK_WATCHES_H

#include <stdbool.h>

#include "proto/jute.h"
#include "proto/request.h"

/* What a connection wants to know of a path; a set of these. DATA and CHILD are told once. */
enum watch_kind {
    WATCH_DATA = 1,  /* of getData, and of exists, which need not find a znode */
    WATCH_CHILD = 2, /* of getChildren */
    WATCH_PERSISTENT = 4,
    WATCH_RECURSIVE = 8, /* persistent, and for all below */
    WATCH_ALL = 15
};

/* One connection. Its memory is the caller's, begins zeroed but for `owner`, and stays where it is until
 * watches_forget. */
struct watcher {
    void *owner;    /* the caller's */
    uint32_t count; /* of its watches; for the caller to read */
    /* Private. */
    uint32_t seat, first;
    uint64_t told;
};

struct watches;
struct watches *watches_new(void);
void watches_free(struct watches *watches); /* NULL is allowed; the watchers are left as they are */

/* Paths are absolute, without "//" and a '/' at the end, at most LIMIT_PATH_BYTES. */

/* False: one of the limits is reached (LIMIT_WATCHES, LIMIT_WATCHED_NAMES), and nothing is changed. */
bool watches_add(struct watches *watches, struct watcher *watcher, struct bytes path, unsigned kinds);
/* The kinds of a watcher's watch on just this path; 0: none. */
unsigned watches_kinds(const struct watches *watches, const struct watcher *watcher, struct bytes path);
/* Takes these kinds away. False: there was none of them. */
bool watches_remove(struct watches *watches, struct watcher *watcher, struct bytes path, unsigned kinds);
/* Takes away all that a connection watches, in a time that depends on nothing else. */
void watches_forget(struct watches *watches, struct watcher *watcher);
/* The same, but at most so many watches. True: that was all. */
bool watches_forget_some(struct watches *watches, struct watcher *watcher, uint32_t most);
/* The kinds that checkWatches and removeWatches mean; 0 for a number that is none of ZooKeeper's. */
unsigned watches_kinds_of(int32_t watcher_type);

struct watches_count {
    uint32_t watchers; /* connections with at least one watch */
    uint32_t paths;    /* with at least one watch */
    uint32_t watches, recursive;
};
struct watches_count watches_count(const struct watches *watches);

/* Says whom an event concerns: each connection once, however many of its watches it meets. Watches that are told once
 * are gone then. `tell` must not call any function of this header. */
void watches_tell(struct watches *watches, struct bytes path, enum zk_event_type type,
                  void (*tell)(void *arg, struct watcher *watcher), void *arg);

/* Whether there is a recursive watch on the path, above it or below it. */
bool watches_are_recursive(struct watches *watches, struct bytes path);
/* Begins a listing (names.h) of the watched paths below this one. Until it ends, watches_tell may be called only for
 * the path that was listed last. */
struct listing;
void watches_list_below(struct watches *watches, struct bytes path, struct listing *listing);

#endif
