#include "fs/recipes/follow/observer.h"

#include "fs/job/runner.h"
#include "proto/base/limits.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

/* By default, the steps of one script count as one change. */
enum { SETTLE_MS = 50, SETTLE_MAX_MS = 1000 };

struct observer_look {
    struct observer *observer;
    struct scan scan;
};

void observer_init(struct observer *observer, const char *directory, const char *path, enum scan_extent extent)
{
    *observer = (struct observer){.follow.directory = directory,
                                  .path = path,
                                  .extent = extent,
                                  .settle_ms = SETTLE_MS,
                                  .settle_max_ms = SETTLE_MAX_MS,
                                  .repeat_ms = clock_boot_ms()};
}

static int take_next_scan(void *arg)
{
    struct observer_look *look = arg;
    struct observer *observer = look->observer;
    return scan_take(&look->scan, &observer->scan, observer->path, observer->extent, &observer->follow);
}

static void note_pending(struct observer *observer, enum scan_change change)
{
    if (change == SCAN_CHANGED)
        observer->last_ms = clock_boot_ms();
    if (change > observer->pending) {
        observer->pending = change;
        observer->first_ms = clock_boot_ms();
    }
}

static enum sight update_scan(struct observer *observer)
{
    struct observer_look look = {.observer = observer};
    const enum sight sight = follow_look(&observer->follow, take_next_scan, &look);
    if (sight != SIGHT_CLEAR) {
        scan_clear(&look.scan);
        return sight;
    }
    note_pending(observer, look.scan.change);
    /* A template may have read the buffer of a writer that was killed later. */
    if (observer->scan.has_writer && !look.scan.has_writer)
        note_pending(observer, SCAN_TOUCHED);
    if (observer->has_other_change != NULL && observer->has_other_change(observer->arg))
        note_pending(observer, SCAN_CHANGED);
    scan_clear(&observer->scan);
    observer->scan = look.scan;
    return sight;
}

static uint64_t report_time(const struct observer *observer)
{
    uint64_t due_ms = observer->repeat_ms;
    if (observer->pending == SCAN_CHANGED)
        due_ms = number_min(
            due_ms, number_min(observer->last_ms + observer->settle_ms, observer->first_ms + observer->settle_max_ms));
    /* A template may print times, and touch(1) is the way to ask for a new result. */
    if (observer->pending == SCAN_TOUCHED && observer->extent == SCAN_TREE)
        due_ms = number_min(due_ms, number_max(observer->first_ms + observer->settle_ms, observer->touch_ms));
    /* A command reads the files itself, and would see the unfinished one. */
    if (observer->scan.has_writer && observer->extent != SCAN_DIRECTORY && due_ms != NO_LIMIT_MS)
        due_ms += RECIPE_WRITE_MAX_MS;
    return due_ms;
}

enum observation observer_wait(struct observer *observer, uint64_t until_ms)
{
    for (enum sight sight; (sight = update_scan(observer)) != SIGHT_LOST;) {
        const uint64_t now_ms = clock_boot_ms(), due_ms = sight == SIGHT_CLEAR ? report_time(observer) : NO_LIMIT_MS;
        if (now_ms >= due_ms) {
            if (observer->pending == SCAN_TOUCHED)
                observer->touch_ms = now_ms + RECIPE_RETRY_MS;
            observer->pending = SCAN_SAME;
            observer->repeat_ms = NO_LIMIT_MS;
            return OBSERVED_CHANGE;
        }
        if (now_ms >= until_ms)
            return OBSERVED_NOTHING;
        watcher_wait(&observer->follow.watcher, number_min(due_ms, until_ms));
    }
    observer_close(observer);
    return OBSERVED_LOSS;
}

bool observer_is_unchanged(struct observer *observer)
{
    const bool had_writer = observer->scan.has_writer;
    if (update_scan(observer) != SIGHT_CLEAR || observer->scan.has_writer != had_writer)
        note_pending(observer, SCAN_CHANGED);
    return observer->pending != SCAN_CHANGED;
}

void observer_repeat(struct observer *observer)
{
    observer->repeat_ms = clock_boot_ms() + RECIPE_RETRY_MS;
}

void observer_close(struct observer *observer)
{
    scan_clear(&observer->scan);
    watcher_close(&observer->follow.watcher);
}
