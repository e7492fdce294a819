/* barrier: a directory holds all waiters back while it exists. A barrier that cannot be seen is not lifted. */
#include <errno.h>
#include <unistd.h>

#include "fs/recipes/base/files.h"
#include "fs/recipes/follow/follow.h"
#include "fs/recipes/recipes.h"

struct barrier {
    const char *path;
    struct follow parent;
    bool is_lifted;
};

static int look_at_barrier(void *arg)
{
    struct barrier *barrier = arg;
    struct stat status;
    barrier->is_lifted = false;
    follow_path(&barrier->parent, barrier->path);
    if (stat(barrier->path, &status) == 0)
        return 0;
    /* A restarted mount may show a saved tree from before the barrier. */
    const int error = mounted_sync(barrier->parent.directory);
    if (error != 0 || stat(barrier->path, &status) == 0)
        return error;
    barrier->is_lifted = errno == ENOENT;
    return barrier->is_lifted ? 0 : errno;
}

int recipe_barrier(char **words)
{
    const char *path, *action;
    if (!take_path(&words, "NODE", &path) || !take_choice(&words, "raise|wait|lift", &action) || !take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_mount(path) != EXIT_DONE)
        return EXIT_FAILED;
    /* Another host may just have raised or lifted the barrier. */
    const struct pathname parent = pathname_parent(path);
    const int error = mounted_sync(parent.text);
    if (word_is(action, "raise") && (error == 0 || error == ENOENT))
        return require_directory(path);
    if (error != 0)
        return fail_on(parent.text, error);
    if (word_is(action, "lift"))
        return rmdir(path) == 0 ? EXIT_DONE : fail_on(path, errno == ENOENT ? mounted_error(parent.text) : errno);
    struct barrier barrier = {.path = path, .parent.directory = parent.text};
    return follow_until(&barrier.parent, look_at_barrier, &barrier, &barrier.is_lifted);
}
