/* config-reload: runs a command at the start, and after each finished change of a file or of a directory's files. */
#include <errno.h>

#include "fs/recipes/base/hook.h"
#include "fs/recipes/follow/observer.h"
#include "fs/recipes/recipes.h"

/* Returns the directory that must stay while the path itself comes and goes. */
static struct pathname directory_to_follow(const char *path)
{
    struct pathname target = pathname_format("%s", path), directory = pathname_parent(path);
    /* A local symlink, as in /etc, may lead into the mount. */
    if (mounted_error(directory.text) != 0 && pathname_follow_link(&target))
        directory = pathname_parent(target.text);
    const bool is_mount_point = mounted_error(directory.text) != 0 && mounted_error(path) == 0;
    return is_mount_point ? target : directory;
}

/* Prints what keeps the recipe from seeing changes, unless the last state had that obstacle too. */
static void report_obstacles(const struct observer *observer, bool *was_missing, bool *was_unlisted)
{
    const struct scan *scan = &observer->scan;
    struct stat status;
    const bool is_missing = scan->entries == NULL && stat(observer->path, &status) != 0;
    if (is_missing && !*was_missing)
        fail("warning: %s: %s; nothing runs until that path can be reached", observer->path, strerror(errno));
    if (scan->unlisted != NULL && !*was_unlisted)
        fail("warning: %s cannot be listed, so changes there go unnoticed; let this user read that directory",
             scan->unlisted->path);
    *was_missing = is_missing;
    *was_unlisted = scan->unlisted != NULL;
}

int recipe_config_reload(char **words)
{
    struct observer observer;
    const char *path;
    bool was_missing = false, was_unlisted = false;
    if (!take_path(&words, "PATH", &path) || !take_command(&words))
        return WRONG_ARGUMENTS;
    const struct pathname directory = directory_to_follow(path);
    if (require_existing(directory.text) != EXIT_DONE)
        return EXIT_FAILED;
    observer_init(&observer, directory.text, path, SCAN_COMMITS);
    while (observer_wait(&observer, NO_LIMIT_MS) != OBSERVED_LOSS) {
        report_obstacles(&observer, &was_missing, &was_unlisted);
        const bool exists = observer.scan.entries != NULL;
        if (exists && hook_run(&(struct hook){.command = words, .is_reload = true}) != EXIT_DONE) {
            fail("%s has failed; trying again", words[0]);
            observer_repeat(&observer);
        }
    }
    return EXIT_FAILED;
}
