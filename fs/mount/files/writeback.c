#include "fs/mount/files/writeback.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <utlist.h>

#include "fs/mount/files/handle.h"
#include "proto/memory.h"
#include "replica/net/clock.h"
#include "replica/net/signals.h"

struct writeback {
    void (*commit)(struct handle *handle);
    uint32_t after_ms;
    pthread_mutex_t lock;
    pthread_cond_t changed;
    struct handle *owing; /* the one that is due first comes first */
    bool idle;            /* the thread sleeps until something is added */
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

/* Under the lock: puts a handle behind all others. */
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
    if (writeback->idle)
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

/* Under the lock: sleeps until the first handle is due, or there is one. */
static void wait_due(struct writeback *writeback)
{
    const struct handle *first = writeback->owing;
    writeback->idle = !first;
    if (first) {
        struct timespec until = clock_at_ms(first->owing.due_ms);
        pthread_cond_timedwait(&writeback->changed, &writeback->lock, &until);
    } else {
        pthread_cond_wait(&writeback->changed, &writeback->lock);
    }
    writeback->idle = false;
}

static void *run_writeback(void *arg)
{
    struct writeback *writeback = arg;
    pthread_mutex_lock(&writeback->lock);
    while (!writeback->stopping) {
        struct handle *handle = take_due(writeback);
        if (!handle) {
            wait_due(writeback);
            continue;
        }
        pthread_mutex_unlock(&writeback->lock);
        writeback->commit(handle);
        pthread_mutex_lock(&writeback->lock);
    }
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
