/* work-queue and priority-queue. A priority is the first part of an item's name. */
#include "fs/recipes/queue.h"

#include "fs/recipes/recipes.h"

static bool take_item_name(char ***words, struct pathname *prefix)
{
    const char *name = "";
    if (word_is(**words, ""))
        ++*words;
    else if (**words != NULL && !take_entry_name(words, &name))
        return false;
    *prefix = pathname_format("%s", name);
    return true;
}

static bool take_priority(char ***words, struct pathname *prefix)
{
    const char *priority;
    if (!take_choice(words, "0|1|2|3|4|5|6|7|8|9", &priority))
        return false;
    *prefix = pathname_format("%s-", priority);
    return true;
}

static int use_queue(char **words, bool (*take_prefix)(char ***words, struct pathname *prefix))
{
    const char *top, *action;
    struct pathname prefix;
    if (!take_path(&words, "DIRECTORY", &top) || !take_choice(&words, "put|work", &action))
        return WRONG_ARGUMENTS;
    const bool works = word_is(action, "work");
    if (works ? !take_command(&words) : !take_prefix(&words, &prefix) || !take_end(&words))
        return WRONG_ARGUMENTS;
    const struct queue_paths queue = {top, pathname_join(top, "items"), pathname_join(top, "claims")};
    if (require_mount(top) != EXIT_DONE ||
        (works ? require_source : require_directory)(queue.items.text) != EXIT_DONE ||
        require_directory(queue.claims.text) != EXIT_DONE)
        return EXIT_FAILED;
    return works ? queue_work(&queue, words) : queue_put(&queue, prefix.text);
}

int recipe_work_queue(char **words)
{
    return use_queue(words, take_item_name);
}

int recipe_priority_queue(char **words)
{
    return use_queue(words, take_priority);
}
