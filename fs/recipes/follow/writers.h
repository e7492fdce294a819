/* writers.h - guesses from events which files are still being written. The guess only decides how long a recipe waits.
 * Files are known by their last name alone. Pure. */
#ifndef PACT_RECIPES_WRITERS_H
#define PACT_RECIPES_WRITERS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/inotify.h>

/* It begins as {0}. */
struct writers {
    struct written_name *names; /* The name with the oldest event comes first. */
    uint32_t open_cookie;       /* The last rename of a file that was being written. */
};

/* The event was raised between the two times. */
void writers_note(struct writers *writers, const struct inotify_event *event, uint64_t earliest_ms, uint64_t now_ms);
/* The writer of an empty file may pause for longer, as in `slow-command > file`. */
bool writers_have(const struct writers *writers, const char *name, bool is_empty, uint64_t now_ms);
void writers_clear(struct writers *writers);

#endif
