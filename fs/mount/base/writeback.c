#include "fs/mount/base/writeback.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/client/ranked_lock.h"
#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

struct writeback {
    void (*commit)(struct mount *mount, bool stopping);
    struct mount *mount;
    struct mutex lock;
    pthread_cond_t changed;
    uint64_t due_ms;          /* When to call `commit`, or UINT64_MAX. */
    struct alarm *alarms;     /* In the order in which they were set. */
    uint64_t sleeps_until_ms; /* 0 while the thread is awake. */
    bool started, stopping;
    pthread_t thread;
};

struct writeback *writeback_new(void (*commit)(struct mount *mount, bool stopping), struct mount *mount)
{
    struct writeback *writeback = mem_new(sizeof *writeback);
    writeback->commit = commit;
    writeback->mount = mount;
    writeback->due_ms = UINT64_MAX;
    mutex_init(&writeback->lock, RANK_WRITEBACK);
    condition_init(&writeback->changed);
    return writeback;
}

void writeback_free(struct writeback *writeback)
{
    pthread_cond_destroy(&writeback->changed);
    mutex_destroy(&writeback->lock);
    free(writeback);
}

void writeback_schedule(struct writeback *writeback, uint64_t due_ms)
{
    mutex_lock(&writeback->lock);
    writeback->due_ms = due_ms;
    if (due_ms < writeback->sleeps_until_ms)
        pthread_cond_signal(&writeback->changed);
    mutex_unlock(&writeback->lock);
}

/* The caller holds the lock. */
static uint64_t due_ms_of(const struct alarm *alarm)
{
    const bool has_occurred = alarm->event && alarm->event->count != alarm->seen;
    return has_occurred || alarm->is_expedited ? 0 : alarm->due_ms;
}

/* The alarm is counted before the event's count is read, and writeback_notify does the reverse. So one of them sees the
 * other. */
void writeback_set_alarm(struct writeback *writeback, struct alarm *alarm)
{
    mutex_lock(&writeback->lock);
    const bool stopping = writeback->stopping;
    if (!stopping && alarm->event)
        alarm->event->alarms++;
    if (!stopping)
        DL_APPEND(writeback->alarms, alarm);
    if (due_ms_of(alarm) < writeback->sleeps_until_ms)
        pthread_cond_signal(&writeback->changed);
    mutex_unlock(&writeback->lock);
    if (stopping)
        alarm->ring(alarm, true);
}

void writeback_expedite(struct writeback *writeback, struct alarm *alarm)
{
    mutex_lock(&writeback->lock);
    alarm->is_expedited = true;
    pthread_cond_signal(&writeback->changed);
    mutex_unlock(&writeback->lock);
}

void writeback_notify(struct writeback *writeback, struct eventcount *event)
{
    event->count++;
    if (!event->alarms)
        return;
    mutex_lock(&writeback->lock);
    pthread_cond_signal(&writeback->changed);
    mutex_unlock(&writeback->lock);
}

/* Returns the oldest alarm that is due, so that a frequent event starves no other alarm. If none is due, it returns the
 * next one, or NULL. The caller holds the lock. */
static struct alarm *first_alarm(const struct writeback *writeback)
{
    const uint64_t now_ms = clock_ms();
    struct alarm *first = writeback->alarms;
    for (struct alarm *alarm = first; alarm && due_ms_of(first) > now_ms; alarm = alarm->next)
        if (due_ms_of(alarm) < due_ms_of(first))
            first = alarm;
    return first;
}

/* Runs an alarm's callback. The caller holds the lock, which is released meanwhile. */
static void serve_alarm(struct writeback *writeback, struct alarm *alarm)
{
    const bool stopping = writeback->stopping;
    DL_DELETE(writeback->alarms, alarm);
    if (alarm->event)
        alarm->event->alarms--;
    mutex_unlock(&writeback->lock);
    alarm->ring(alarm, stopping);
    mutex_lock(&writeback->lock);
}

/* Sleeps until a commit or `alarm` is due, or an earlier one is added. The caller holds the lock. */
static void wait_due(struct writeback *writeback, const struct alarm *alarm)
{
    const uint64_t until_ms = number_min(writeback->due_ms, alarm ? due_ms_of(alarm) : UINT64_MAX);
    writeback->sleeps_until_ms = until_ms;
    if (until_ms != UINT64_MAX) {
        struct timespec until = clock_at_ms(until_ms);
        mutex_wait(&writeback->lock, &writeback->changed, &until);
    } else {
        mutex_wait(&writeback->lock, &writeback->changed, NULL);
    }
    writeback->sleeps_until_ms = 0;
}

static void *run_writeback(void *arg)
{
    struct writeback *writeback = arg;
    mutex_lock(&writeback->lock);
    while (!writeback->stopping) {
        struct alarm *alarm = first_alarm(writeback);
        if (writeback->due_ms <= clock_ms()) {
            writeback->due_ms = UINT64_MAX;
            mutex_unlock(&writeback->lock);
            writeback->commit(writeback->mount, false);
            mutex_lock(&writeback->lock);
        } else if (alarm && due_ms_of(alarm) <= clock_ms()) {
            serve_alarm(writeback, alarm);
        } else {
            wait_due(writeback, alarm);
        }
    }
    while (writeback->alarms)
        serve_alarm(writeback, writeback->alarms);
    mutex_unlock(&writeback->lock);
    writeback->commit(writeback->mount, true);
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
    mutex_lock(&writeback->lock);
    writeback->stopping = true;
    pthread_cond_signal(&writeback->changed);
    mutex_unlock(&writeback->lock);
    pthread_join(writeback->thread, NULL);
    writeback->started = false;
}
