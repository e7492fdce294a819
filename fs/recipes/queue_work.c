/* A queue's worker. Events keep its candidates current between two listings, so an item's cost does not grow with the
 * queue. Only the claim decides who gets an item. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "fs/recipes/base/name_set.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/follow/follow.h"
#include "fs/recipes/queue.h"
#include "fs/recipes/recipes.h"
#include "proto/os/draft_file.h"

#define PAUSE_SUFFIX ".pause"

struct queue_worker {
    const struct queue_paths *queue;
    char **command;
    struct follow follow;
    struct name_set candidates;
    /* All workers take the same shared lock, because that lifts the fence of an earlier worker in the same loop. It is
     * -1 while the worker is idle, so that a lost session does not fence an idle worker. */
    int shared_lock;
};

enum work_step { WORK_GOES_ON, WORK_WAITS, WORK_FAILED };

/* A hidden name is somebody's temporary file, unless `put` has numbered it. */
static bool is_item_name(const char *name)
{
    const size_t len = strlen(name);
    return is_visible_name(name) ||
           (len > PLACE_DIGITS && strspn(name + len - PLACE_DIGITS, "0123456789") == PLACE_DIGITS);
}

static void note_queue_event(void *arg, uint32_t mask, const char *name)
{
    struct queue_worker *worker = arg;
    const bool has_gone = (mask & (IN_DELETE | IN_MOVED_FROM)) != 0, is_claim = (mask & IN_ISDIR) != 0;
    struct pathname item = pathname_format("%s", name);
    char *suffix = strrchr(item.text, '.');
    if (is_claim && word_is(suffix, PAUSE_SUFFIX))
        *suffix = '\0';
    const bool may_be_free = is_claim ? (mask & IN_DELETE) != 0 : !has_gone;
    if (!may_be_free)
        name_set_remove(&worker->candidates, item.text);
    else if (is_item_name(item.text))
        name_set_add(&worker->candidates, item.text);
}

static int look_at_queue(void *arg)
{
    struct queue_worker *worker = arg;
    watcher_add(&worker->follow.watcher, worker->queue->items.text, NULL);
    watcher_add(&worker->follow.watcher, worker->queue->claims.text, NULL);
    const int error = mounted_error(worker->queue->claims.text);
    return error != 0 ? error : name_set_list(&worker->candidates, worker->queue->items.text, is_item_name);
}

static bool is_paused_item(const struct queue_worker *worker, const char *name)
{
    return lookup_error(pathname_format("%s/%s" PAUSE_SUFFIX, worker->queue->claims.text, name).text) == 0;
}

static void drop_shared_lock(struct queue_worker *worker)
{
    if (worker->shared_lock >= 0)
        close(worker->shared_lock);
    worker->shared_lock = -1;
}

static int claim_item(struct queue_worker *worker, const char *name)
{
    const char *claims = worker->queue->claims.text;
    if (worker->shared_lock < 0) {
        worker->shared_lock = open(pathname_join(claims, ".pact/data").text, O_RDONLY | O_CLOEXEC);
        if (worker->shared_lock < 0 || flock(worker->shared_lock, LOCK_SH) != 0)
            return errno;
    }
    return mkdir(owned_path(claims, name).text, 0777) == 0 ? 0 : errno;
}

static int pause_item(const struct queue_worker *worker, const char *name)
{
    const char *claims = worker->queue->claims.text;
    const struct pathname pause = pathname_format("%s/{ttl=%ums}%s" PAUSE_SUFFIX, claims, RECIPE_RETRY_MS, name);
    return mkdir(pause.text, 0777) == 0 ? EXIT_DONE : fail_on(claims, errno);
}

/* Returns an exit code. The job's own failure only pauses the item. */
static int process_item(const struct queue_worker *worker, const char *name, const char *item, const char *claim)
{
    /* Another worker may have had the item just before the claim. */
    if (is_paused_item(worker, name))
        return EXIT_DONE;
    const int input = open(item, O_RDONLY | O_CLOEXEC);
    if (input < 0 && errno == ENOENT)
        return EXIT_DONE;
    if (input < 0) {
        fail_on(item, errno);
        return pause_item(worker, name);
    }
    struct job job = {.guard = {.command = worker->command, .redirections.input = input},
                      .signals = SIGNALS_END_RECIPE};
    const bool is_kept = job_run(&job, claim), has_succeeded = job_end(&job) == EXIT_DONE;
    if (!is_kept)
        return EXIT_FAILED;
    /* If the queue was replaced during the job, the same name can belong to an item that nobody has processed. */
    const bool is_same_item = is_open_as(input, pathname_resolve(item).text);
    close(input);
    if (!is_same_item || (has_succeeded && unlink(item) == 0))
        return EXIT_DONE;
    if (has_succeeded)
        fail_on(item, errno);
    return pause_item(worker, name);
}

static enum work_step try_first_candidate(struct queue_worker *worker)
{
    if (worker->candidates.count == 0)
        return WORK_WAITS;
    const struct pathname name = pathname_format("%s", name_set_at(&worker->candidates, 0));
    const struct pathname item = pathname_join(worker->queue->items.text, name.text);
    const struct pathname claim = pathname_join(worker->queue->claims.text, name.text);
    struct stat status;
    name_set_remove(&worker->candidates, name.text);
    if (stat(item.text, &status) != 0 || !S_ISREG(status.st_mode) || is_paused_item(worker, name.text))
        return WORK_GOES_ON;
    if (watcher_sees_writer(&worker->follow.watcher, name.text, status.st_size == 0)) {
        name_set_add(&worker->candidates, name.text);
        return WORK_WAITS;
    }
    const int error = lookup_error(claim.text) == 0 ? EEXIST : claim_item(worker, name.text);
    if (error == EEXIST)
        return WORK_GOES_ON;
    if (error == ENOENT || error == ENOTCONN)
        return WORK_WAITS; /* The next look finds out what has happened to the queue. */
    if (fail_on(claim.text, error) != EXIT_DONE || process_item(worker, name.text, item.text, claim.text) != EXIT_DONE)
        return WORK_FAILED;
    return fail_on(claim.text, rmdir(claim.text) == 0 ? 0 : errno) == EXIT_DONE ? WORK_GOES_ON : WORK_FAILED;
}

int queue_work(const struct queue_paths *queue, char **command)
{
    struct queue_worker worker = {
        .queue = queue,
        .command = command,
        .follow = {.directory = queue->top, .watcher = {.on_entry = note_queue_event, .arg = &worker}},
        .shared_lock = -1};
    enum sight sight = follow_look(&worker.follow, look_at_queue, &worker);
    while (sight != SIGHT_LOST) {
        const enum work_step step = sight == SIGHT_CLEAR ? try_first_candidate(&worker) : WORK_WAITS;
        if (step == WORK_FAILED)
            break;
        if (step == WORK_WAITS)
            drop_shared_lock(&worker);
        if (watcher_wait(&worker.follow.watcher, step == WORK_WAITS ? NO_LIMIT_MS : 0))
            sight = follow_look(&worker.follow, look_at_queue, &worker);
    }
    name_set_clear(&worker.candidates);
    watcher_close(&worker.follow.watcher);
    return EXIT_FAILED;
}
