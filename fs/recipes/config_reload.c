/* config-reload: runs a command at the start, and after each finished change of a file. */
#include "fs/recipes/base/hook.h"
#include "fs/recipes/follow/observer.h"
#include "fs/recipes/recipes.h"

int recipe_config_reload(char **words)
{
    struct observer observer;
    const char *file;
    if (!take_path(&words, "FILE", &file) || !take_command(&words))
        return WRONG_ARGUMENTS;
    struct pathname directory = pathname_parent(file);
    /* A local symlink, as in /etc, may lead into the mount. */
    struct pathname target = pathname_format("%s", file);
    if (mounted_error(directory.text) != 0 && pathname_follow_link(&target))
        directory = pathname_parent(target.text);
    if (require_existing(directory.text) != EXIT_DONE)
        return EXIT_FAILED;
    observer_init(&observer, directory.text, file, SCAN_FILE);
    while (observer_wait(&observer, NO_LIMIT_MS) != OBSERVED_LOSS) {
        const bool exists = observer.scan.entries != NULL;
        if (exists && !hook_run(&(struct hook){.command = words, .is_reload = true})) {
            fail("%s has failed", words[0]);
            observer_repeat(&observer);
        }
    }
    return EXIT_FAILED;
}
