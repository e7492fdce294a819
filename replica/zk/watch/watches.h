/*
 * watches.h - the watches of ZooKeeper clients. As in ZooKeeper, they are set on paths. The functions are pure.
 *
 * The watched names form a tree of their own. A recursive watch is therefore found on the way down to a znode, and all
 * watches below a renamed directory can be listed. A watch takes 28 bytes and a slot in a hash table, and a watched
 * name takes about 80 bytes. events.h derives the events from an applied entry.
 */
#ifndef PACT_ZK_WATCHES_H
#define PACT_ZK_WATCHES_H

#include <stdbool.h>

#include "proto/jute/jute.h"
#include "proto/request.h"

/* The kinds of watch, which are combined as bits. WATCH_DATA and WATCH_CHILD fire only once. */
enum watch_kind {
    WATCH_DATA = 1,  /* set by getData, and by exists even on a missing znode */
    WATCH_CHILD = 2, /* set by getChildren */
    WATCH_PERSISTENT = 4,
    WATCH_RECURSIVE = 8, /* persistent, and covers the whole subtree */
    WATCH_ALL = 15
};

/*
 * One connection. The caller owns the memory, zeroes all fields but `owner`, and must not move it before
 * watches_forget.
 */
struct watcher {
    void *owner;    /* the caller's */
    uint32_t count; /* the number of its watches; the caller may read it */
    /* Private. */
    uint32_t seat, first;
    uint64_t told;
};

struct watches;
struct watches *watches_new(void);
void watches_free(struct watches *watches); /* NULL is allowed; the watchers are left as they are */
/*
 * Limits the memory of all watches and their names. The default and the maximum is LIMIT_WATCH_BYTES. The last eighth
 * is reserved for watchers with fewer than LIMIT_FEW_WATCHES, so that one client cannot lock out the others.
 */
void watches_set_limit(struct watches *watches, uint64_t bytes);

/* Paths are absolute and have at most LIMIT_CLIENT_PATH_BYTES. They contain no "//" and do not end in '/'. */

/* Adds a watch. Returns false and changes nothing if the memory for watches is used up. */
bool watches_add(struct watches *watches, struct watcher *watcher, struct bytes path, unsigned kinds);
/* Returns the kinds of a watcher's watch on exactly this path, or 0 if it has none. */
unsigned watches_kinds(const struct watches *watches, const struct watcher *watcher, struct bytes path);
/* Removes these kinds from a watch. Returns false if the watch had none of them. */
bool watches_remove(struct watches *watches, struct watcher *watcher, struct bytes path, unsigned kinds);
/* Removes all watches of a connection. The time taken does not depend on the watches of others. */
void watches_forget(struct watches *watches, struct watcher *watcher);
/* Removes at most `most` watches of a connection. Returns true if none is left. */
bool watches_forget_some(struct watches *watches, struct watcher *watcher, uint32_t most);
/* Converts the watcher type of checkWatches and removeWatches to kinds. Returns 0 for an unknown type. */
unsigned watches_kinds_of(int32_t watcher_type);

struct watches_count {
    uint32_t watchers; /* connections with at least one watch */
    uint32_t paths;    /* the paths with at least one watch */
    uint32_t watches, recursive;
};
struct watches_count watches_count(const struct watches *watches);

/*
 * Calls `tell` once for each connection that watches for the event, however many of its watches match. Removes the
 * one-time watches that fired. `tell` must not call any function of this header.
 */
void watches_tell(struct watches *watches, struct bytes path, enum zk_event_type type,
                  void (*tell)(void *arg, struct watcher *watcher), void *arg);

/* Whether there is a recursive watch on the path, above it or below it. */
bool watches_are_recursive(struct watches *watches, struct bytes path);
/* Begins a listing (names.h) of the watched paths below this one. Until it ends, watches_tell may be called only for
 * the path that was listed last. */
struct listing;
void watches_list_below(struct watches *watches, struct bytes path, struct listing *listing);

#endif
