/* group-membership: each member is a place with the member's name. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "fs/client/text/token.h"
#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/base/quote.h"
#include "fs/recipes/follow/follow.h"
#include "fs/recipes/recipes.h"

struct group_watch {
    struct follow follow;
    struct name_set printed, listed;
};

static void print_group_member(const char *sign, const char *name)
{
    char *shown = quote_unprintable(name);
    printf("%s%s\n", sign, shown);
    free(shown);
}

/* Prints the names that only the first set has. */
static void print_surplus(const char *sign, const struct name_set *names, const struct name_set *others)
{
    for (size_t i = 0; i < names->count; i++)
        if (!name_set_has(others, name_set_at(names, i)))
            print_group_member(sign, name_set_at(names, i));
}

/* Only the events show a member that comes and goes between two listings. The creator's host first reports a
 * name with its tokens, and then a rename. */
static void print_group_event(void *arg, uint32_t mask, const char *name)
{
    struct group_watch *watch = arg;
    if (!is_visible_name(name) || token_is_in(bytes_of_text(name)))
        return;
    if ((mask & (IN_CREATE | IN_MOVED_TO)) && name_set_add(&watch->printed, name))
        print_group_member("+ ", name);
    if ((mask & (IN_DELETE | IN_MOVED_FROM)) && name_set_remove(&watch->printed, name))
        print_group_member("- ", name);
}

static int look_at_group(void *arg)
{
    struct group_watch *watch = arg;
    watcher_add(&watch->follow.watcher, watch->follow.directory, NULL);
    return name_set_list(&watch->listed, watch->follow.directory, is_visible_name);
}

static int watch_group(const char *directory)
{
    struct group_watch watch = {
        .follow = {.directory = directory, .watcher = {.on_entry = print_group_event, .arg = &watch}}};
    for (enum sight sight;
         !ferror(stdout) && (sight = follow_look(&watch.follow, look_at_group, &watch)) != SIGHT_LOST;) {
        if (sight == SIGHT_CLEAR) {
            print_surplus("- ", &watch.printed, &watch.listed);
            print_surplus("+ ", &watch.listed, &watch.printed);
            name_set_clear(&watch.printed);
            watch.printed = watch.listed;
            watch.listed = (struct name_set){0};
        }
        while (fflush(stdout) == 0 && !watcher_wait(&watch.follow.watcher, NO_LIMIT_MS))
            ;
    }
    name_set_clear(&watch.printed);
    name_set_clear(&watch.listed);
    watcher_close(&watch.follow.watcher);
    return EXIT_FAILED;
}

static int list_group(const char *directory)
{
    struct name_set members = {0};
    const int error = name_set_list(&members, directory, is_visible_name);
    print_surplus("", &members, &(struct name_set){0});
    name_set_clear(&members);
    return fail_on(directory, error);
}

static int join_group(const char *directory, char **words)
{
    const char *name;
    if (!take_entry_name(&words, &name) || !take_command(&words))
        return WRONG_ARGUMENTS;
    if (require_directory(directory) != EXIT_DONE)
        return EXIT_FAILED;
    const struct pathname place = pathname_join(directory, name);
    if (mkdir(owned_path(directory, name).text, 0777) != 0)
        return fail_on(place.text, errno);
    return job_run_and_leave(&(struct job){.guard.command = words}, place.text);
}

int recipe_group_membership(char **words)
{
    const char *directory, *action;
    if (!take_path(&words, "DIRECTORY", &directory) || !take_choice(&words, "join|list|watch", &action))
        return WRONG_ARGUMENTS;
    if (word_is(action, "join"))
        return join_group(directory, words);
    if (!take_end(&words))
        return WRONG_ARGUMENTS;
    if (require_source(directory) != EXIT_DONE)
        return EXIT_FAILED;
    return word_is(action, "list") ? list_group(directory) : watch_group(directory);
}
