#include "proto/os/memory_watch.h"

#include <errno.h>
#include <inttypes.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "proto/base/limits.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/base/quantity.h"
#include "proto/os/clock.h"
#include "proto/os/report.h"
#include "proto/os/signals.h"

enum {
    READ_LIMIT_MS = 2000,
    SHORT_PERCENT = 90,     /* Memory is short from this share of the limit on. */
    AMPLE_PERCENT = 80,     /* The shortage ends below this share. */
    BYTES_PER_MS = 2 * MIB, /* the fastest growth that the pauses allow for */
    PAUSE_MIN_MS = 5,
};

struct memory_watch {
    pthread_t thread;
    bool running;
    int stop_fd; /* an eventfd; -1: none */
    pthread_mutex_t lock;
    struct process_memory limit; /* under the lock; only the thread changes it */
    bool is_short;               /* Only the thread uses it. */
};

/* Returns how many milliseconds may pass until the next check. */
static uint64_t look_at_use(struct memory_watch *watch)
{
    char used_text[SIZE_TEXT_BYTES], limit_text[SIZE_TEXT_BYTES];
    const uint64_t used = process_memory_used(watch->limit.source), percent = watch->limit.bytes / 100;
    const bool was_short = watch->is_short;
    watch->is_short = percent > 0 && used >= percent * (was_short ? AMPLE_PERCENT : SHORT_PERCENT);
    if (watch->is_short && !was_short)
        report(REPORT_ERROR,
               "nearly out of memory: the replica uses %s of the %s that %s allows, and ends if it needs more",
               size_text(used, used_text), size_text(watch->limit.bytes, limit_text),
               memory_source_text(watch->limit.source));
    if (watch->is_short || percent == 0)
        return READ_LIMIT_MS;
    return number_min(number_max((percent * SHORT_PERCENT - used) / BYTES_PER_MS, PAUSE_MIN_MS), READ_LIMIT_MS);
}

/* Returns false if the thread is to end. */
static bool pause_watch(const struct memory_watch *watch, uint64_t ms)
{
    struct pollfd stop = {.fd = watch->stop_fd, .events = POLLIN};
    return poll(&stop, 1, (int)ms) <= 0;
}

static void *watch_memory(void *arg)
{
    struct memory_watch *watch = arg;
    uint64_t read_ms = clock_ms();
    while (pause_watch(watch, look_at_use(watch))) {
        if (clock_ms() - read_ms < READ_LIMIT_MS)
            continue;
        read_ms = clock_ms();
        errno = 0;
        const struct process_memory limit = process_memory_limit("");
        if (errno == EMFILE || errno == ENFILE || errno == ENOMEM)
            continue; /* A file that cannot be opened does not mean that the limit was lifted. */
        pthread_mutex_lock(&watch->lock);
        watch->limit = limit;
        pthread_mutex_unlock(&watch->lock);
    }
    return NULL;
}

struct memory_watch *memory_watch_start(void)
{
    struct memory_watch *watch = mem_new(sizeof *watch);
    watch->limit = process_memory_limit("");
    if (watch->limit.kills > 0)
        report(REPORT_WARN,
               "the replica's cgroup has run out of memory before: the kernel has killed %" PRIu64 " of its processes",
               watch->limit.kills);
    if (watch->limit.source == MEMORY_ADDRESS_SPACE)
        mallopt(M_ARENA_MAX, 1); /* glibc would take 64 MiB of addresses for each thread. */
    pthread_mutex_init(&watch->lock, NULL);
    watch->stop_fd = eventfd(0, EFD_CLOEXEC);
    watch->running = watch->stop_fd >= 0 && thread_start_unsignalled(&watch->thread, watch_memory, watch);
    if (!watch->running)
        report(REPORT_WARN, "no thread could be started to watch the replica's memory");
    return watch;
}

void memory_watch_stop(struct memory_watch *watch)
{
    if (watch == NULL)
        return;
    if (watch->running) {
        eventfd_write(watch->stop_fd, 1);
        pthread_join(watch->thread, NULL);
    }
    if (watch->stop_fd >= 0)
        close(watch->stop_fd);
    pthread_mutex_destroy(&watch->lock);
    free(watch);
}

struct process_memory memory_watch_limit(struct memory_watch *watch)
{
    pthread_mutex_lock(&watch->lock);
    const struct process_memory limit = watch->limit;
    pthread_mutex_unlock(&watch->lock);
    return limit;
}
