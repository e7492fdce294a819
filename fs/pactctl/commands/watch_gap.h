/* watch_gap.h - detects changes between two trees that a comparison of the trees does not show. */
#ifndef PACT_WATCH_GAP_H
#define PACT_WATCH_GAP_H

#include <stdbool.h>
#include <stdint.h>

struct changes;
struct state;

/* Returns whether names were created and removed again in the directory `top`, or with `deep` anywhere below it.
 * `changes` is the difference between `before` and `after`, and is compared with each directory's count of changes
 * (cversion). An import restores such counts, so it can cause a false positive. */
bool gap_has_more(const struct state *before, const struct state *after, const struct changes *changes, uint64_t top,
                  bool deep);

#endif
