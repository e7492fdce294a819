/* line.h - waits in line for a lock, a shared lock, a semaphore or an election.
 *
 * A line is a directory of places NUMBER-NAME. A place has its turn when fewer than `capacity` earlier places are in
 * its way. Each waiter watches only the nearest of those, so a hand-over wakes one waiter. */
#ifndef PACT_RECIPES_LINE_H
#define PACT_RECIPES_LINE_H

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/follow/watcher.h"

enum line_role {
    LINE_PLAIN,
    LINE_READER, /* Only writers are in a reader's way. */
    LINE_WRITER,
};

struct line {
    /* The caller sets these, and zeroes the rest. */
    const char *directory;
    enum line_role role;
    size_t capacity;

    struct pathname place;
    struct name_set ahead; /* The nearest places that are in the way, at most `capacity`. */
    struct watcher watcher;
};

/* Creates the directory and a place, and waits for the turn. Returns an exit code. line_close must follow. */
int line_wait(struct line *line);
void line_close(struct line *line);
bool is_place_name(const char *name);

#endif
