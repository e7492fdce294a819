#include "fs/recipes/follow/watcher.h"

#include <errno.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fs/recipes/base/mounted.h"
#include "fs/recipes/base/name_set.h"
#include "proto/base/hash_table.h"
#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"

/* The interval between two looks without an event. */
enum { UNWATCHED_MS = 100, WATCHED_MS = 1000, LONGEST_MS = 10000 };
/* The pause after a look is at least this multiple of the look's processor time. */
enum { EVENT_FACTOR = 2, UNWATCHED_FACTOR = 50, WATCHED_FACTOR = 500 };
/* A steady stream of events must not keep a recipe from its work. */
enum { READS_IN_A_ROW = 64 };

struct directory_watch {
    int descriptor;
    uint64_t look; /* The last look that has named the directory. */
    bool wants_all;
    struct name_set names;
    UT_hash_handle hh;
};

static uint64_t processor_us(void)
{
    struct timespec now;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

void watcher_begin_look(struct watcher *watcher)
{
    /* The first process of a container inherits all orphans. */
    while (waitpid(-1, NULL, WNOHANG) > 0)
        ;
    working_directory_renew();
    watcher->look++;
    watcher->lacks_watch = false;
    watcher->began_us = processor_us();
    watcher->due_ms = UINT64_MAX;
}

void watcher_add(struct watcher *watcher, const char *directory, const char *name)
{
    const uint32_t events =
        IN_CREATE | IN_DELETE | IN_MOVE | IN_MODIFY | IN_CLOSE_WRITE | IN_DELETE_SELF | IN_MOVE_SELF | IN_ATTRIB;
    struct directory_watch *watch;
    if (watcher->inotify <= 0)
        watcher->inotify = inotify_init1(IN_CLOEXEC | IN_NONBLOCK);
    /* Without IN_MASK_ADD, the kernel clears an existing mask for a moment, and drops the events of that moment. */
    const int descriptor = inotify_add_watch(watcher->inotify, directory, events | IN_MASK_ADD);
    if (descriptor < 0) {
        watcher->lacks_watch = true;
        return;
    }
    HASH_FIND_INT(watcher->watches, &descriptor, watch);
    if (watch == NULL) {
        watch = mem_new(sizeof *watch);
        watch->descriptor = descriptor;
        HASH_ADD_INT(watcher->watches, descriptor, watch);
    }
    if (watch->look != watcher->look) {
        watch->look = watcher->look;
        watch->wants_all = false;
        name_set_clear(&watch->names);
    }
    if (name == NULL)
        watch->wants_all = true;
    else
        name_set_add(&watch->names, name);
}

static void drop_unnamed_watches(struct watcher *watcher)
{
    struct directory_watch *watch = watcher->watches;
    HASH_CLEAR(hh, watcher->watches);
    for (struct directory_watch *next; watch != NULL; watch = next) {
        next = watch->hh.next;
        if (watch->look == watcher->look) {
            HASH_ADD_INT(watcher->watches, descriptor, watch);
            continue;
        }
        inotify_rm_watch(watcher->inotify, watch->descriptor);
        name_set_clear(&watch->names);
        free(watch);
    }
}

void watcher_end_look(struct watcher *watcher)
{
    drop_unnamed_watches(watcher);
    const uint64_t now_ms = clock_boot_ms(), cost_us = processor_us() - watcher->began_us;
    const uint64_t interval_ms = watcher->lacks_watch || watcher->watches == NULL
                                     ? number_max(UNWATCHED_MS, cost_us * UNWATCHED_FACTOR / 1000)
                                     : number_max(WATCHED_MS, cost_us * WATCHED_FACTOR / 1000);
    const bool had_event = watcher->due_ms != UINT64_MAX;
    watcher->soonest_ms = now_ms + cost_us * EVENT_FACTOR / 1000;
    watcher->due_ms = had_event ? watcher->soonest_ms : now_ms + number_min(interval_ms, LONGEST_MS);
}

static void handle_inotify_event(struct watcher *watcher, const struct inotify_event *event, uint64_t now_ms)
{
    struct directory_watch *watch;
    if (event->mask & IN_Q_OVERFLOW) {
        writers_clear(&watcher->writers);
        watcher->due_ms = watcher->soonest_ms;
    }
    HASH_FIND_INT(watcher->watches, &event->wd, watch);
    if (watch == NULL)
        return;
    const bool concerns_path = event->len == 0 || name_set_has(&watch->names, event->name);
    if (!concerns_path && !watch->wants_all)
        return;
    /* IN_ATTRIB is the only event for new data of a subdirectory. */
    if ((event->mask & IN_ATTRIB) && (!(event->mask & IN_ISDIR) || event->len == 0 || watcher->on_entry != NULL))
        return;
    writers_note(&watcher->writers, event, watcher->drained_ms, now_ms);
    if (concerns_path || watcher->on_entry == NULL) {
        watcher->due_ms = watcher->soonest_ms;
        return;
    }
    watcher->has_entries = true;
    watcher->on_entry(watcher->arg, event->mask, event->name);
}

static void drain_inotify(struct watcher *watcher)
{
    _Alignas(struct inotify_event) char events[16 * KIB];
    const uint64_t now_ms = clock_boot_ms();
    for (int reads = 0; watcher->inotify > 0 && reads < READS_IN_A_ROW; reads++) {
        const ssize_t len = read(watcher->inotify, events, sizeof events);
        if (len <= 0)
            break;
        for (size_t at = 0; at < (size_t)len;) {
            const struct inotify_event *event = (const void *)(events + at);
            handle_inotify_event(watcher, event, now_ms);
            at += sizeof *event + event->len;
        }
    }
    watcher->drained_ms = now_ms;
}

bool watcher_wait(struct watcher *watcher, uint64_t until_ms)
{
    for (;;) {
        drain_inotify(watcher);
        const uint64_t now_ms = clock_boot_ms(), wake_ms = number_min(until_ms, watcher->due_ms);
        if (now_ms >= wake_ms || watcher->has_entries) {
            watcher->has_entries = false;
            return now_ms >= watcher->due_ms;
        }
        struct pollfd events = {.fd = watcher->inotify, .events = POLLIN};
        poll(&events, watcher->inotify > 0, (int)number_min(wake_ms - now_ms, LONGEST_MS));
        watcher->drained_ms = clock_boot_ms();
    }
}

bool watcher_sees_writer(struct watcher *watcher, const char *name, bool is_empty)
{
    drain_inotify(watcher);
    return writers_have(&watcher->writers, name, is_empty, clock_boot_ms());
}

void watcher_close(struct watcher *watcher)
{
    watcher->look++;
    drop_unnamed_watches(watcher);
    writers_clear(&watcher->writers);
    if (watcher->inotify > 0)
        close(watcher->inotify);
    watcher->inotify = 0;
}
