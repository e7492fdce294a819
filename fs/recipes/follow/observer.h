/* observer.h - reports each finished change of a file, a directory or a tree once. */
#ifndef PACT_RECIPES_OBSERVER_H
#define PACT_RECIPES_OBSERVER_H

#include "fs/recipes/follow/scan.h"

struct observer {
    /* observer_init sets these, and the caller may change them. */
    struct follow follow;
    const char *path;
    enum scan_extent extent;
    uint64_t settle_ms, settle_max_ms; /* A change waits for this much quiet, but not beyond the maximum. */
    /* If it is set, each look calls it with `arg`. True counts as a change. */
    bool (*has_other_change)(void *arg);
    void *arg;

    struct scan scan;           /* The last clear look. */
    enum scan_change pending;   /* What has not been reported yet. */
    uint64_t first_ms, last_ms; /* The first and the last of those changes. All times are on clock_boot_ms. */
    uint64_t touch_ms;          /* A tree that was only touched is not reported before this time. */
    uint64_t repeat_ms;         /* The state is reported at this time even without a change. */
};

enum observation {
    OBSERVED_CHANGE, /* observer->scan has the state. The first state counts as a change. */
    OBSERVED_NOTHING,
    OBSERVED_LOSS, /* As SIGHT_LOST. The observer is closed. */
};

/* Borrows the texts. `path` is the directory itself, or a name in that directory. */
void observer_init(struct observer *observer, const char *directory, const char *path, enum scan_extent extent);
/* Returns OBSERVED_NOTHING at `until_ms`. */
enum observation observer_wait(struct observer *observer, uint64_t until_ms);
/* Returns whether the reported state has lasted until now. If not, another report follows. */
bool observer_is_unchanged(struct observer *observer);
/* Asks for another report after RECIPE_RETRY_MS, because acting on the last one has failed. */
void observer_repeat(struct observer *observer);
void observer_close(struct observer *observer);

#endif
