/* queue.h - the layout of a queue. An item is a file in items/. A worker claims an item by a place of the same name in
 * claims/. claims/NAME.pause keeps all workers from an item whose job has failed. */
#ifndef PACT_RECIPES_QUEUE_H
#define PACT_RECIPES_QUEUE_H

#include "fs/recipes/base/files.h"

struct queue_paths {
    const char *top;
    struct pathname items, claims;
};

/* Adds the standard input as an item, whose name is the prefix and a sequence number. Returns an exit code. */
int queue_put(const struct queue_paths *queue, const char *prefix);
/* Runs the command for one item after the other. Returns only after a failure, with an exit code. */
int queue_work(const struct queue_paths *queue, char **command);

#endif
