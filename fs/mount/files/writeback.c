#include "fs/mount/files/writeback.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/files/handle.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/os/clock.h"
#include "replica/os/signals.h"

struct writeback {
    void (*commit)(struct handle *handle);
    uint32_t after_ms;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct handle *owing;     /* The handles that await a commit, earliest first. */
    struct alarm *alarms;     /* Unordered. Each waiting open has one, as has each close that waits for a majority. */
    uint64_t sleeps_until_ms; /* 0 while the thread is awake. */
    bool started, stopping;
    pthread_t thread;
};

struct writeback *writeback_new(void (*commit)(struct handle *handle), uint32_t after_ms)
{
    struct writeback *writeback = mem_new(sizeof *writeback);
    writeback->commit = commit;
    writeback->after_ms = after_ms ? after_ms : DEFAULT_COMMIT_MS;
    pthread_mutex_init(&writeback->lock, NULL);
    condition_init(&writeback->changed);
    return writeback;
}

void writeback_free(struct writeback *writeback)
{
    pthread_cond_destroy(&writeback->changed);
    pthread_mutex_destroy(&writeback->lock);
    free(writeback);
}

/* Schedules a handle after all others. The caller holds the lock. */
static void queue_handle(struct writeback *writeback, struct handle *handle)
{
    handle->owing.due_ms = clock_ms() + writeback->after_ms;
    DL_APPEND2(writeback->owing, handle, owing.prev, owing.next);
}

void writeback_add(struct writeback *writeback, struct handle *handle)
{
    pthread_mutex_lock(&writeback->lock);
    if (!handle->owing.due_ms)
        queue_handle(writeback, handle);
    if (handle->owing.due_ms < writeback->sleeps_until_ms)
        pthread_cond_signal(&writeback->changed);
    pthread_mutex_unlock(&writeback->lock);
}

void writeback_remove(struct writeback *writeback, struct handle *handle)
{
    pthread_mutex_lock(&writeback->lock);
    if (handle->owing.due_ms)
        DL_DELETE2(writeback->owing, handle, owing.prev, owing.next);
    handle->owing.due_ms = 0;
    pthread_mutex_unlock(&writeback->lock);
}

/* Returns a due handle with a reference, or NULL. The handle is queued again, so it is retried if it cannot be
 * committed now. The caller holds the lock. */
static struct handle *take_due(struct writeback *writeback)
{
    struct handle *handle = writeback->owing;
    if (!handle || handle->owing.due_ms > clock_ms())
        return NULL;
    DL_DELETE2(writeback->owing, handle, owing.prev, owing.next);
    queue_handle(writeback, handle);
    return handle_try_ref(handle) ? handle : NULL;
}

uint32_t writeback_interval_ms(const struct writeback *writeback)
{
    return writeback->after_ms;
}

void writeback_set_alarm(struct writeback *writeback, struct alarm *alarm)
{
    pthread_mutex_lock(&writeback->lock);
    const bool stopping = writeback->stopping;
    if (!stopping)
        DL_APPEND(writeback->alarms, alarm);
    pthread_cond_signal(&writeback->changed);
    pthread_mutex_unlock(&writeback->lock);
    if (stopping)
        alarm->ring(alarm, true);
}

void writeback_wake(struct writeback *writeback, uint64_t ino)
{
    struct alarm *alarm;
    pthread_mutex_lock(&writeback->lock);
    DL_FOREACH(writeback->alarms, alarm)
    {
        if (alarm->ino != ino)
            continue;
        alarm->due_ms = 0;
        pthread_cond_signal(&writeback->changed);
    }
    pthread_mutex_unlock(&writeback->lock);
}

/* Returns the alarm that is due first, or NULL. The caller holds the lock. */
static struct alarm *first_alarm(const struct writeback *writeback)
{
    struct alarm *alarm, *first = NULL;
    DL_FOREACH(writeback->alarms, alarm)
    {
        if (!first || alarm->due_ms < first->due_ms)
            first = alarm;
    }
    return first;
}

/* Runs an alarm's callback. The caller holds the lock, which is released meanwhile. The alarm stays in the list during
 * the callback, so that no writeback_wake is missed. */
static void serve_alarm(struct writeback *writeback, struct alarm *alarm)
{
    const bool stopping = writeback->stopping;
    alarm->due_ms = UINT64_MAX;
    pthread_mutex_unlock(&writeback->lock);
    const uint64_t later_ms = alarm->put_off && !stopping ? alarm->put_off(alarm) : 0;
    pthread_mutex_lock(&writeback->lock);
    if (later_ms) {
        alarm->due_ms = number_min(alarm->due_ms, later_ms);
        return;
    }
    DL_DELETE(writeback->alarms, alarm);
    pthread_mutex_unlock(&writeback->lock);
    alarm->ring(alarm, stopping);
    pthread_mutex_lock(&writeback->lock);
}

/* Sleeps until the first handle or `alarm` is due, or an earlier one is added. The caller holds the lock. */
static void wait_due(struct writeback *writeback, const struct alarm *alarm)
{
    const struct handle *first = writeback->owing;
    const uint64_t until_ms = number_min(first ? first->owing.due_ms : UINT64_MAX, alarm ? alarm->due_ms : UINT64_MAX);
    writeback->sleeps_until_ms = until_ms;
    if (first || alarm) {
        struct timespec until = clock_at_ms(until_ms);
        pthread_cond_timedwait(&writeback->changed, &writeback->lock, &until);
    } else {
        pthread_cond_wait(&writeback->changed, &writeback->lock);
    }
    writeback->sleeps_until_ms = 0;
}

static void *run_writeback(void *arg)
{
    struct writeback *writeback = arg;
    pthread_mutex_lock(&writeback->lock);
    while (!writeback->stopping) {
        struct handle *handle = take_due(writeback);
        struct alarm *alarm = handle ? NULL : first_alarm(writeback);
        if (handle) {
            pthread_mutex_unlock(&writeback->lock);
            writeback->commit(handle);
            pthread_mutex_lock(&writeback->lock);
        } else if (alarm && alarm->due_ms <= clock_ms()) {
            serve_alarm(writeback, alarm);
        } else {
            wait_due(writeback, alarm);
        }
    }
    while (writeback->alarms)
        serve_alarm(writeback, writeback->alarms);
    pthread_mutex_unlock(&writeback->lock);
    return NULL;
}

bool writeback_start(struct writeback *writeback)
{
    writeback->started = thread_start_unsignalled(&writeback->thread, run_writeback, writeback);
    return writeback->started;
}

void writeback_stop(struct writeback *writeback)
{
    if (!writeback || !writeback->started)
        return;
    pthread_mutex_lock(&writeback->lock);
    writeback->stopping = true;
    pthread_cond_signal(&writeback->changed);
    pthread_mutex_unlock(&writeback->lock);
    pthread_join(writeback->thread, NULL);
    writeback->started = false;
}
