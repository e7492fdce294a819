/* source.h - judges whether the mount has worked while a command read a tree.
 *
 * A template such as `echo "$(cat file)"` succeeds although its reads fail. Reads fail when the mount ends, and during
 * an outage if the file is not loaded. The tree can look unchanged afterwards in both cases. */
#ifndef PACT_RECIPES_SOURCE_H
#define PACT_RECIPES_SOURCE_H

#include "fs/recipes/follow/scan.h"

enum source_state {
    SOURCE_CONNECTED,
    SOURCE_CUT_OFF, /* No leader has answered for a while, so a read may have failed. */
    SOURCE_LOADED,  /* All files were read before the command, which therefore needs no leader. */
    SOURCE_PARTIAL, /* A file cannot be loaded, so the result counts only if no call times out. */
};

struct source {
    const char *directory; /* The caller sets it, and zeroes the rest. */
    enum source_state state;
    int fd;                /* While it is open, no later mount can get the same device number. */
    uint64_t timeout_mark; /* In SOURCE_PARTIAL, the mount's mark before the command. */
};

/* Call it before each run, with the present scan. Returns 0 or an errno. source_end must follow after a success. */
int source_begin(struct source *source, const struct scan *scan);
/* Call it several times a second during the run. */
void source_poll(struct source *source);
/* Returns 0 if the result counts, or an errno. */
int source_end(struct source *source);

#endif
