/* returning.h - decides whether config-render waits for ephemeral entries that an outage has removed.
 *
 * A template reads the directory itself, so the recipe cannot add a missing entry as service-discovery does. The recipe
 * can only keep its file, and does so only while that hides no change of another entry. */
#ifndef PACT_RECIPES_RETURNING_H
#define PACT_RECIPES_RETURNING_H

#include "fs/recipes/follow/scan.h"

/* It begins as {0}. All times are on clock_boot_ms. */
struct returning {
    struct rendered_entry *entries; /* The state from which the file was made. */
    bool has_ephemerals;            /* Some of those entries could return. */
    uint64_t missing_ms;            /* When the wait began, or 0. */
};

/* Notes that the file now shows this state. */
void returning_note_rendered(struct returning *returning, const struct scan *scan, uint64_t now_ms);
/* Returns until when the file should stay although the tree has this state, or 0. `outage_ms` is the last moment of an
 * outage, or 0. */
uint64_t returning_wait_until(struct returning *returning, const struct scan *scan, uint64_t outage_ms,
                              uint64_t now_ms);
/* Frees the entries. Nothing is then awaited until the next state is noted. */
void returning_clear(struct returning *returning);

#endif
