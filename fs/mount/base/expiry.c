#include "fs/mount/base/expiry.h"

#include <assert.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "fs/client/ranked_lock.h"
#include "fs/mount/base/notifier.h"
#include "proto/base/memory.h"
#include "proto/os/clock.h"
#include "proto/os/signals.h"

struct name {
    uint64_t parent;
    char *name;
    struct name *next;
};

struct obstacle {
    uint64_t directory;
    struct obstacle *next;
};

struct expiry {
    expiry_sender *send;
    struct mount *mount; /* A thread that is left behind must not use it. */
    struct fuse_session *session;
    uint64_t root;
    bool background;
    pthread_t thread;

    struct mutex lock;
    pthread_cond_t work, progress; /* CLOCK_MONOTONIC */
    struct name *list, **tail;
    uint64_t added, sent; /* These count names. */
    uint64_t directory;   /* The parent of the name that is being sent, or 0. */
    struct obstacle *obstacles;
    bool running, stopping;
};

static void free_names(struct name *list)
{
    while (list) {
        struct name *next = list->next;
        free(list->name);
        free(list);
        list = next;
    }
}

/* The caller holds the lock. */
static struct obstacle *find_obstacle(const struct expiry *expiry, uint64_t directory)
{
    struct obstacle *obstacle;
    LL_SEARCH_SCALAR(expiry->obstacles, obstacle, directory, directory);
    return obstacle;
}

/* The caller holds the lock. */
static bool is_obstructed(const struct expiry *expiry)
{
    return find_obstacle(expiry, expiry->directory) || find_obstacle(expiry, EXPIRY_ANY_DIRECTORY);
}

/* The caller holds the lock, which is released meanwhile. */
static void send_queued(struct expiry *expiry)
{
    struct name *list = expiry->list;
    const uint64_t added = expiry->added;
    expiry->list = NULL;
    expiry->tail = &expiry->list;
    for (const struct name *name = list; name; name = name->next) {
        expiry->directory = name->parent;
        if (is_obstructed(expiry))
            pthread_cond_broadcast(&expiry->progress);
        mutex_unlock(&expiry->lock);
        expiry->send(expiry->session, name->parent == expiry->root ? FUSE_ROOT_ID : name->parent, name->name,
                     strlen(name->name));
        mutex_lock(&expiry->lock);
    }
    free_names(list);
    expiry->directory = 0;
    expiry->sent = added;
    pthread_cond_broadcast(&expiry->progress);
    if (!expiry->stopping)
        writeback_notify(expiry->mount->writeback, &expiry->mount->names_expired);
}

static void *expire_main(void *arg)
{
    struct expiry *expiry = arg;
    notifier_close_files(expiry->session, expiry->background);
    mutex_lock(&expiry->lock);
    while (!expiry->stopping)
        if (expiry->list)
            send_queued(expiry);
        else
            mutex_wait(&expiry->lock, &expiry->work, NULL);
    expiry->running = false;
    pthread_cond_broadcast(&expiry->progress);
    mutex_unlock(&expiry->lock);
    return NULL;
}

struct expiry *expiry_new(expiry_sender *send)
{
    struct expiry *expiry = mem_new(sizeof *expiry);
    expiry->send = send;
    expiry->tail = &expiry->list;
    mutex_init(&expiry->lock, RANK_EXPIRY);
    condition_init(&expiry->work);
    condition_init(&expiry->progress);
    return expiry;
}

bool expiry_start(struct expiry *expiry, struct mount *mount)
{
    mutex_lock(&expiry->lock);
    expiry->mount = mount;
    expiry->session = mount->session;
    expiry->root = mount->root;
    expiry->background = mount->background;
    const bool running = expiry->running = thread_start_unsignalled(&expiry->thread, expire_main, expiry);
    mutex_unlock(&expiry->lock);
    return running;
}

/* Returns false if the kernel holds the thread. */
static bool end_expiry_thread(struct expiry *expiry)
{
    const struct timespec until = clock_at_ms(clock_ms() + NOTIFIER_STOP_MS);
    mutex_lock(&expiry->lock);
    const bool started = expiry->running;
    expiry->stopping = true;
    pthread_cond_signal(&expiry->work);
    while (expiry->running && !mutex_wait(&expiry->lock, &expiry->progress, &until))
        ;
    const bool ended = !expiry->running;
    mutex_unlock(&expiry->lock);
    if (!ended)
        pthread_detach(expiry->thread);
    else if (started)
        pthread_join(expiry->thread, NULL);
    return ended;
}

void expiry_free(struct expiry *expiry)
{
    if (!end_expiry_thread(expiry)) /* The thread goes with the process, and so does what it uses. */
        return;
    free_names(expiry->list);
    for (struct obstacle *obstacle = expiry->obstacles, *next; obstacle; obstacle = next) {
        next = obstacle->next;
        free(obstacle);
    }
    pthread_cond_destroy(&expiry->work);
    pthread_cond_destroy(&expiry->progress);
    mutex_destroy(&expiry->lock);
    free(expiry);
}

uint64_t expiry_add(struct expiry *expiry, uint64_t parent, const char *name)
{
    struct name *added = mem_alloc(sizeof *added);
    *added = (struct name){parent, mem_text(name), NULL};
    mutex_lock(&expiry->lock);
    *expiry->tail = added;
    expiry->tail = &added->next;
    const uint64_t ticket = ++expiry->added;
    mutex_unlock(&expiry->lock);
    pthread_cond_signal(&expiry->work);
    return ticket;
}

uint64_t expiry_sent(struct expiry *expiry)
{
    mutex_lock(&expiry->lock);
    const uint64_t sent = expiry->sent;
    mutex_unlock(&expiry->lock);
    return sent;
}

void expiry_add_obstacle(struct expiry *expiry, uint64_t directory)
{
    struct obstacle *obstacle = mem_new(sizeof *obstacle);
    obstacle->directory = directory;
    mutex_lock(&expiry->lock);
    LL_PREPEND(expiry->obstacles, obstacle);
    pthread_cond_broadcast(&expiry->progress);
    mutex_unlock(&expiry->lock);
}

void expiry_remove_obstacle(struct expiry *expiry, uint64_t directory)
{
    mutex_lock(&expiry->lock);
    struct obstacle *obstacle = find_obstacle(expiry, directory);
    assert(obstacle);
    LL_DELETE(expiry->obstacles, obstacle);
    mutex_unlock(&expiry->lock);
    free(obstacle);
}

enum expiry_outcome expiry_wait(struct expiry *expiry, uint64_t ticket, uint64_t ms)
{
    const struct timespec until = clock_at_ms(clock_ms() + ms);
    mutex_lock(&expiry->lock);
    while (expiry->running && expiry->sent < ticket && !is_obstructed(expiry) &&
           !mutex_wait(&expiry->lock, &expiry->progress, &until))
        ;
    const enum expiry_outcome outcome = expiry->sent >= ticket  ? EXPIRY_SENT
                                        : is_obstructed(expiry) ? EXPIRY_OBSTRUCTED
                                                                : EXPIRY_TIMED_OUT;
    mutex_unlock(&expiry->lock);
    return outcome;
}
