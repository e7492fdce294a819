/* queue_schedule.h - the order in which one worker tries the items of a queue.
 *
 * Items go in the order of their names, with two exceptions that keep failing items from starving the others. Each
 * failed item gets one retry in a round. After a failed retry, the untried items go first for as long as that retry
 * took. All times are on clock_boot_ms. */
#ifndef PACT_RECIPES_QUEUE_SCHEDULE_H
#define PACT_RECIPES_QUEUE_SCHEDULE_H

#include <stdint.h>

#include "fs/recipes/base/name_set.h"

enum item_turn { TURN_UNTRIED, TURN_THIS_ROUND, TURN_NEXT_ROUND, TURN_KINDS };

/* It begins as {0}, and has only the names of items that are in the queue. */
struct schedule {
    struct name_set candidates[TURN_KINDS]; /* The items that may be free. */
    struct name_set failed;
    struct name_set retried; /* The failed items that have had their retry in this round. */
    uint64_t untried_until_ms;
};

/* Makes all listed items candidates, and forgets the other items. */
void schedule_reset(struct schedule *schedule, const struct name_set *items);
void schedule_add(struct schedule *schedule, const char *name);
/* The item is claimed or paused. */
void schedule_skip(struct schedule *schedule, const char *name);
/* The item has left the queue. */
void schedule_forget(struct schedule *schedule, const char *name);
/* Returns the next candidate, or NULL. The name is valid until the schedule changes. */
const char *schedule_next(struct schedule *schedule, uint64_t now_ms);
void schedule_note_failure(struct schedule *schedule, const char *name, uint64_t began_ms, uint64_t now_ms);

#endif
