/* A queue's worker. Events keep its candidates current between two listings, so an item's cost does not grow with the
 * queue. Only the claim decides who gets an item. */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "fs/recipes/base/outage.h"
#include "fs/recipes/base/place.h"
#include "fs/recipes/follow/follow.h"
#include "fs/recipes/queue.h"
#include "fs/recipes/queue_claim.h"
#include "fs/recipes/queue_schedule.h"
#include "fs/recipes/recipes.h"
#include "proto/os/clock.h"

#define PAUSE_SUFFIX ".pause"

struct queue_worker {
    const struct queue_paths *queue;
    char **command;
    struct follow follow;
    struct schedule schedule;
    struct claimant claimant;
    bool has_reported_stray;
};

enum work_step { WORK_GOES_ON, WORK_WAITS, WORK_FAILED };
enum item_outcome { ITEM_GONE, ITEM_PAUSED, ITEM_FAILED, ITEM_CLAIM_LOST };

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
    if (is_claim && (mask & IN_DELETE) == 0)
        schedule_skip(&worker->schedule, item.text);
    else if (!is_claim && has_gone)
        schedule_forget(&worker->schedule, item.text);
    else if (is_item_name(item.text))
        schedule_add(&worker->schedule, item.text);
}

static int look_at_queue(void *arg)
{
    struct queue_worker *worker = arg;
    watcher_add(&worker->follow.watcher, worker->queue->items.text, NULL);
    watcher_add(&worker->follow.watcher, worker->queue->claims.text, NULL);
    struct name_set items = {0};
    int error = mounted_error(worker->queue->claims.text);
    if (error == 0)
        error = name_set_list(&items, worker->queue->items.text, is_item_name);
    if (error == 0)
        schedule_reset(&worker->schedule, &items);
    name_set_clear(&items);
    return error;
}

static bool is_paused_item(const struct queue_worker *worker, const char *name)
{
    return lookup_error(pathname_format("%s/%s" PAUSE_SUFFIX, worker->queue->claims.text, name).text) == 0;
}

static int pause_item(const struct queue_worker *worker, const char *name)
{
    const char *claims = worker->queue->claims.text;
    const struct pathname pause = pathname_format("%s/{ttl=%ums}%s" PAUSE_SUFFIX, claims, RECIPE_RETRY_MS, name);
    int error;
    do
        error = mkdir(pause.text, 0777) == 0 || errno == EEXIST ? 0 : errno;
    while (outage_wait(claims, error));
    return fail_on(claims, error);
}

/* Returns 0 or an errno. */
static int open_item(const char *item, int *fd, struct stat *status)
{
    *fd = open(item, O_RDONLY | O_CLOEXEC);
    if (*fd < 0)
        return errno;
    const int error = fstat(*fd, status) == 0 ? 0 : errno;
    if (error != 0)
        close(*fd);
    return error;
}

static enum item_outcome run_item(const struct queue_worker *worker, const char *item, const char *claim)
{
    struct job job = {.guard.command = worker->command, .signals = SIGNALS_END_RECIPE, .outlasts_doubt = true};
    struct stat opened;
    int error;
    do
        error = open_item(item, &job.guard.redirections.input, &opened);
    while (outage_wait(worker->queue->items.text, error));
    if (error == ENOENT)
        return ITEM_GONE;
    if (fail_on(item, error) != EXIT_DONE)
        return ITEM_FAILED;
    const bool is_kept = job_run(&job, claim);
    const int status = job_end(&job);
    if (!is_kept)
        return ITEM_CLAIM_LOST;
    close(job.guard.redirections.input);
    if (status != EXIT_DONE) {
        fail("%s: %s has failed with status %d; trying again later", item, worker->command[0], status);
        return ITEM_FAILED;
    }
    /* If the queue was replaced during the job, the same name can belong to an item that nobody has processed. */
    return fail_on(item, outage_remove(item, &opened)) == EXIT_DONE ? ITEM_GONE : ITEM_FAILED;
}

/* Gives the claim up afterwards. The job's own failure only pauses the item. */
static enum work_step process_item(struct queue_worker *worker, const char *name, const char *item, const char *claim)
{
    const uint64_t began_ms = clock_boot_ms();
    /* Another worker may have had the item just before the claim. */
    const enum item_outcome outcome = is_paused_item(worker, name) ? ITEM_PAUSED : run_item(worker, item, claim);
    if (outcome == ITEM_CLAIM_LOST || (outcome == ITEM_FAILED && pause_item(worker, name) != EXIT_DONE) ||
        fail_on(claim, claimant_release(&worker->claimant, name)) != EXIT_DONE)
        return WORK_FAILED;
    if (outcome == ITEM_FAILED)
        schedule_note_failure(&worker->schedule, name, began_ms, clock_boot_ms());
    return WORK_GOES_ON;
}

static bool is_file_item(struct queue_worker *worker, const char *item, const struct stat *status)
{
    if (S_ISREG(status->st_mode))
        return true;
    if (!worker->has_reported_stray)
        fail("warning: %s is left in the queue, because it is not a regular file; add items with put", item);
    worker->has_reported_stray = true;
    return false;
}

static enum work_step try_first_candidate(struct queue_worker *worker)
{
    const char *next = schedule_next(&worker->schedule, clock_boot_ms());
    if (next == NULL)
        return WORK_WAITS;
    const struct pathname name = pathname_format("%s", next);
    const struct pathname item = pathname_join(worker->queue->items.text, name.text);
    const struct pathname claim = pathname_join(worker->queue->claims.text, name.text);
    struct stat status;
    schedule_skip(&worker->schedule, name.text);
    if (stat(item.text, &status) != 0 || !is_file_item(worker, item.text, &status) || is_paused_item(worker, name.text))
        return WORK_GOES_ON;
    if (watcher_sees_writer(&worker->follow.watcher, name.text, status.st_size == 0)) {
        schedule_add(&worker->schedule, name.text);
        return WORK_WAITS;
    }
    const int error = lookup_error(claim.text) == 0 ? EEXIST : claimant_take(&worker->claimant, name.text);
    if (error == 0)
        return process_item(worker, name.text, item.text, claim.text);
    if (error == EEXIST)
        return WORK_GOES_ON;
    if (error == ENOENT || error == ENOTCONN)
        return WORK_WAITS; /* The next look finds out what has happened to the queue. */
    fail_on(claim.text, error);
    return WORK_FAILED;
}

int queue_work(const struct queue_paths *queue, char **command)
{
    struct queue_worker worker = {
        .queue = queue,
        .command = command,
        .follow = {.directory = queue->top, .watcher = {.on_entry = note_queue_event, .arg = &worker}},
        .claimant = {.claims = queue->claims.text, .shared_lock = -1, .marks = -1}};
    enum sight sight = follow_look(&worker.follow, look_at_queue, &worker);
    while (sight != SIGHT_LOST) {
        const enum work_step step = sight == SIGHT_CLEAR ? try_first_candidate(&worker) : WORK_WAITS;
        if (step == WORK_FAILED)
            break;
        if (step == WORK_WAITS)
            claimant_close(&worker.claimant);
        if (watcher_wait(&worker.follow.watcher, step == WORK_WAITS ? NO_LIMIT_MS : 0))
            sight = follow_look(&worker.follow, look_at_queue, &worker);
    }
    schedule_reset(&worker.schedule, &(struct name_set){0});
    watcher_close(&worker.follow.watcher);
    return EXIT_FAILED;
}
