#include "fs/recipes/follow/follow.h"

#include <errno.h>

#include "fs/job/message.h"
#include "fs/job/runner.h"
#include "fs/recipes/base/files.h"
#include "fs/recipes/base/mounted.h"
#include "proto/base/limits.h"
#include "proto/os/clock.h"

/* Replacing a directory by two renames leaves a short gap, which is worth no message. */
enum { SILENT_MS = 2000 };

void follow_path(struct follow *follow, const char *path)
{
    struct pathname whole = pathname_format("%s", path);
    struct stat status;
    size_t done = 0;
    for (unsigned links = 0; links <= LIMIT_RECIPE_LINKS;) {
        done += strspn(whole.text + done, "/");
        if (whole.text[done] == '\0')
            return;
        done += strcspn(whole.text + done, "/");
        struct pathname step = pathname_format("%.*s", (int)done, whole.text);
        const struct pathname parent = pathname_parent(step.text);
        if (stat(parent.text, &status) != 0)
            return;
        if (status.st_dev == follow->status.st_dev)
            watcher_add(&follow->watcher, parent.text, pathname_last(step.text).text);
        if (pathname_follow_link(&step)) {
            whole = pathname_format("%s%s", step.text, whole.text + done);
            done = 0;
            links++;
        }
    }
}

static int reach_directory(const char *directory, struct stat *status)
{
    const int error = mounted_error(directory);
    return error != 0 || stat(directory, status) == 0 ? error : errno;
}

/* A mount that ends during a look makes names seem absent, so the directory is checked afterwards too. */
static int look_between_checks(struct follow *follow, int (*look)(void *arg), void *arg)
{
    struct stat after = {0};
    int error = reach_directory(follow->directory, &follow->status);
    if (error != 0)
        return error;
    follow_path(follow, follow->directory);
    error = look(arg);
    if (error == 0)
        error = reach_directory(follow->directory, &after);
    return error != 0 || is_same_inode(&after, &follow->status) ? error : ESTALE;
}

static void report_absence(const struct follow *follow, const char *consequence)
{
    const char *cause = strerror(follow->error);
    if (follow->error == ENOTCONN)
        cause = "the mount has ended";
    else if (follow->error == ENOENT && !is_below_mount(follow->directory))
        cause = "pactfs is not mounted there";
    fail("%s: %s%s", follow->directory, cause, consequence);
}

enum sight follow_look(struct follow *follow, int (*look)(void *arg), void *arg)
{
    watcher_begin_look(&follow->watcher);
    const int error = look_between_checks(follow, look, arg);
    watcher_end_look(&follow->watcher);
    const uint64_t now_ms = clock_boot_ms();
    if (error != follow->error)
        follow->failing_ms = now_ms;
    follow->error = error;
    if (error == 0)
        return SIGHT_CLEAR;
    const bool has_limit = follow->awaits_return ? error == ENOTCONN : !is_outage_errno(error);
    if (has_limit && now_ms >= follow->failing_ms + RECIPE_ABSENT_MS) {
        report_absence(follow, "");
        return SIGHT_LOST;
    }
    if (now_ms >= follow->failing_ms + SILENT_MS && follow->reported_ms <= follow->failing_ms) {
        report_absence(follow, "; waiting");
        follow->reported_ms = now_ms;
    }
    return SIGHT_NONE;
}

int follow_until(struct follow *follow, int (*look)(void *arg), void *arg, const bool *is_done)
{
    enum sight sight;
    while ((sight = follow_look(follow, look, arg)) == SIGHT_NONE || (sight == SIGHT_CLEAR && !*is_done))
        watcher_wait(&follow->watcher, NO_LIMIT_MS);
    watcher_close(&follow->watcher);
    return sight == SIGHT_CLEAR ? EXIT_DONE : EXIT_FAILED;
}
