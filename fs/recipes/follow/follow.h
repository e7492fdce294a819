/* follow.h - follows what the path of a directory means now, whatever was replaced on the way: a symlink, a directory
 * or the mount. No descriptor stays open between two looks, so a follower does not keep a mount busy. */
#ifndef PACT_RECIPES_FOLLOW_H
#define PACT_RECIPES_FOLLOW_H

#include <sys/stat.h>

#include "fs/recipes/follow/watcher.h"

enum sight {
    SIGHT_CLEAR, /* The look has seen one directory of a living mount. */
    SIGHT_NONE,  /* The look has failed, and its result must be ignored. */
    SIGHT_LOST,  /* The path has led nowhere for RECIPE_ABSENT_MS. The cause was printed, and the recipe must end. */
};

struct follow {
    /* The caller sets these, and zeroes the rest. */
    const char *directory;
    bool awaits_return; /* A directory or a mount may be missing for any time. A dead mount still ends the recipe. */

    struct watcher watcher;
    struct stat status;   /* The directory at the start of the look. */
    int error;            /* The errno of the last look. */
    uint64_t failing_ms;  /* When the looks began to give that errno. */
    uint64_t reported_ms; /* When a failure was last printed. */
};

/* Calls `look`, which returns 0 or an errno, if the directory can be reached. */
enum sight follow_look(struct follow *follow, int (*look)(void *arg), void *arg);
/* Within a look, watches each name that the path passes in the mount, also behind symlinks. */
void follow_path(struct follow *follow, const char *path);
/* Repeats the look until a clear one has set `*is_done`, and closes the watcher. Returns an exit code. */
int follow_until(struct follow *follow, int (*look)(void *arg), void *arg, const bool *is_done);

#endif
