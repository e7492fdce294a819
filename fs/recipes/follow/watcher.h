/* watcher.h - says when a recipe should look at the tree again.
 *
 * Each look names what it depends on, before it reads that. An event is only a reason to look again. A detached mount
 * raises no event, and a watch may be refused, so a look is also due after an interval. That interval grows with the
 * cost of the last look. */
#ifndef PACT_RECIPES_WATCHER_H
#define PACT_RECIPES_WATCHER_H

#include "fs/recipes/follow/writers.h"

/* It begins as {0}. */
struct watcher {
    /* If it is set, it gets the events of the entries of watched directories, and those events make no look due. */
    void (*on_entry)(void *arg, uint32_t mask, const char *name);
    void *arg;

    int inotify; /* 0 until a watch is needed, and -1 while the kernel refuses. */
    struct directory_watch *watches;
    struct writers writers;
    uint64_t look; /* The number of the present look. */
    bool lacks_watch;
    uint64_t began_us;   /* The processor time at the start of the look. */
    uint64_t due_ms;     /* The next look. All times in milliseconds are on clock_boot_ms. */
    uint64_t soonest_ms; /* Events bring the next look forward to this time. */
    uint64_t drained_ms; /* No unread event is older. */
    bool has_entries;    /* on_entry was called since the last wait. */
};

void watcher_begin_look(struct watcher *watcher);
/* The look depends on one name in the directory, or for NULL on all names. */
void watcher_add(struct watcher *watcher, const char *directory, const char *name);
/* Drops the watches that this look has not named. */
void watcher_end_look(struct watcher *watcher);
/* Returns true when a look is due. Returns false at `until_ms`, or after calls of on_entry. */
bool watcher_wait(struct watcher *watcher, uint64_t until_ms);
/* Reads the waiting events, and then works like writers_have. */
bool watcher_sees_writer(struct watcher *watcher, const char *name, bool is_empty);
/* Closing takes milliseconds, so call it after the job. */
void watcher_close(struct watcher *watcher);

#endif
