/* double-barrier: each participant has a place. The participant that finds enough places creates `ready`, and the one
 * that finds only `ready` removes it. A killed participant counts as one that has ended. */
#include <errno.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/follow/follow.h"
#include "fs/recipes/recipes.h"

struct double_barrier {
    struct follow follow;
    size_t count;
    struct pathname ready, place;
    ino_t round; /* The inode of this round's `ready`. The next round may begin before a slow participant looks. */
    bool is_done;
};

struct attendance {
    size_t places;
    bool is_ready;
};

static int count_places(const char *directory, struct attendance *attendance)
{
    struct name_set names = {0};
    const int error = name_set_list(&names, directory, is_visible_name);
    attendance->is_ready = name_set_remove(&names, "ready");
    attendance->places = names.count;
    name_set_clear(&names);
    return error;
}

static bool is_stray_name(const char *name)
{
    const char *number = strrchr(name, '-');
    const bool is_place = number != NULL && strspn(number + 1, "0123456789") == PLACE_DIGITS;
    return is_visible_name(name) && !is_place && strcmp(name, "ready") != 0;
}

/* Such a name would start the jobs too early, and keep the round from ending. */
static void warn_of_stray_name(const char *directory)
{
    struct name_set names = {0};
    name_set_list(&names, directory, is_stray_name);
    if (names.count > 0)
        fail("warning: %s/%s counts as a participant that never ends; give the barrier a directory of its own",
             directory, name_set_at(&names, 0));
    name_set_clear(&names);
}

static int end_round_if_empty(const struct double_barrier *barrier)
{
    const char *directory = barrier->follow.directory;
    struct attendance attendance;
    struct pathname hidden;
    int error = count_places(directory, &attendance);
    if (error != 0 || !attendance.is_ready || attendance.places > 0 || rmdir(barrier->ready.text) == 0 ||
        errno == ENOENT)
        return error;
    if (errno != ESTALE)
        return errno;
    /* A loop that has lost a place here is fenced, and can change the tree only while it has another place. */
    error = place_create_numbered(directory, ".", unique_name().text, &hidden);
    if (error != 0)
        return error;
    error = rmdir(barrier->ready.text) == 0 || errno == ENOENT ? 0 : errno;
    rmdir(hidden.text);
    return error;
}

static int look_for_arrivals(void *arg)
{
    struct double_barrier *barrier = arg;
    struct attendance attendance;
    struct stat status;
    watcher_add(&barrier->follow.watcher, barrier->follow.directory, NULL);
    barrier->is_done = lookup_error(barrier->place.text) == ENOENT;
    const int error = count_places(barrier->follow.directory, &attendance);
    if (error != 0 || barrier->is_done)
        return error;
    if (!attendance.is_ready && attendance.places >= barrier->count && mkdir(barrier->ready.text, 0777) != 0 &&
        errno != EEXIST)
        return errno;
    barrier->is_done = stat(barrier->ready.text, &status) == 0;
    if (barrier->is_done)
        barrier->round = status.st_ino;
    return 0;
}

static int look_for_departures(void *arg)
{
    struct double_barrier *barrier = arg;
    struct stat status = {0};
    watcher_add(&barrier->follow.watcher, barrier->follow.directory, NULL);
    const int error = end_round_if_empty(barrier);
    if (stat(barrier->ready.text, &status) != 0 && errno != ENOENT)
        return errno;
    barrier->is_done = status.st_ino != barrier->round;
    return error;
}

int recipe_double_barrier(char **words)
{
    struct double_barrier barrier = {0};
    const char *directory;
    if (!take_path(&words, "DIRECTORY", &directory) || !take_count(&words, &barrier.count) || !take_command(&words))
        return WRONG_ARGUMENTS;
    if (require_directory(directory) != EXIT_DONE)
        return EXIT_FAILED;
    barrier.follow.directory = directory;
    barrier.ready = pathname_join(directory, "ready");
    int error = mounted_sync(directory);
    warn_of_stray_name(directory);
    if (error == 0)
        error = end_round_if_empty(&barrier); /* All participants of an earlier round may have been killed. */
    if (error == 0)
        error = place_create_numbered(directory, pathname_format("%s-", unique_name().text).text, "", &barrier.place);
    if (error != 0)
        return error == ENOENT ? fail_as_lost(directory) : fail_on(directory, error);
    if (follow_until(&barrier.follow, look_for_arrivals, &barrier, &barrier.is_done) != EXIT_DONE)
        return EXIT_FAILED;
    if (barrier.round == 0)
        return fail_as_lost(directory);

    struct job job = {.guard.command = words, .signals = SIGNALS_END_RECIPE};
    const bool is_kept = job_run(&job, barrier.place.text);
    const int status = job_end(&job);
    if (!is_kept)
        return EXIT_FAILED;
    error = place_remove(barrier.place.text);
    if (error != 0)
        return fail_on(barrier.place.text, error);
    return follow_until(&barrier.follow, look_for_departures, &barrier, &barrier.is_done) == EXIT_DONE ? status
                                                                                                       : EXIT_FAILED;
}
