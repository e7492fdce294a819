#include "fs/mount/processes/holder.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <uthash.h>

#include "fs/mount/base/handover.h"
#include "fs/mount/base/mount.h"
#include "fs/mount/processes/fence.h"
#include "fs/mount/processes/owner.h"
#include "fs/mount/processes/process.h"
#include "fs/mount/processes/record.h"
#include "proto/base/memory.h"

enum {
    IDLE = 64,       /* idle processes that are remembered, as most will hold something again */
    DEATHS = 64,     /* taken in at once */
    RETRY_MS = 50,   /* before what could not be removed is tried again */
    SWEEP_MS = 1000, /* between checks for fenced processes that have died */
};

struct holder {
    uint64_t key;
    pid_t pid, group;
    int pidfd; /* -1: it has died */
    uint64_t identity;
    bool by_number; /* it is in `by_pid` */
    uint64_t noted; /* process_now() when it was known to live */
    unsigned counts[HOLDINGS];
    UT_hash_handle hh;
    UT_hash_handle hh_pid;
};

struct holders {
    struct mount *mount;
    size_t limit; /* of those noted */
    pthread_t thread;
    bool running;
    bool inherits; /* A previous worker left owners. Once INIT has come, the handover says so of this one, too. */
    _Atomic bool stopping;
    int epoll, wake;
    pthread_mutex_t lock; /* of what is below */
    uint64_t last_key;
    size_t noted;   /* holders with any count */
    size_t holding; /* holders of something that is lost with the session */
    struct holder *by_key, *by_pid;
};

/* --- the table, locked --- */

static struct holder *holder_find(struct holders *holders, uint64_t key)
{
    struct holder *holder;
    HASH_FIND(hh, holders->by_key, &key, sizeof key, holder);
    return holder;
}

static bool is_noted(const struct holder *holder)
{
    return holder->counts[HOLDS] || holder->counts[MADE] || holder->counts[ASKS];
}

/* Returns whether the holder would lose something with the session. */
static bool holds_any(const struct holder *holder)
{
    return holder->counts[HOLDS] || holder->counts[MADE];
}

static void take_number(struct holders *holders, struct holder *holder)
{
    if (holder->by_number)
        HASH_DELETE(hh_pid, holders->by_pid, holder);
    holder->by_number = false;
}

static void holder_on_process_death(struct holders *holders, struct holder *holder)
{
    take_number(holders, holder);
    if (holder->pidfd >= 0)
        close(holder->pidfd); /* and out of the epoll set */
    holder->pidfd = -1;
}

static void holder_drop(struct holders *holders, struct holder *holder)
{
    holder_on_process_death(holders, holder);
    HASH_DELETE(hh, holders->by_key, holder);
    holders->noted -= is_noted(holder);
    holders->holding -= holds_any(holder);
    free(holder);
}

/* Finds the living holder with this pid. A dead one does not count, since its pid may have been reused. */
static struct holder *find_living(struct holders *holders, pid_t pid)
{
    struct holder *holder;
    HASH_FIND(hh_pid, holders->by_pid, &pid, sizeof pid, holder);
    if (holder && process_ended(holder->pidfd)) {
        take_number(holders, holder);
        holder = NULL;
    }
    return holder;
}

/* Takes the pidfd over. */
static int holder_add(struct holders *holders, const struct process *process, int pidfd, struct holder **added)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u64 = holders->last_key + 1};
    int code = process_ended(pidfd) ? ERR_INVALID : ERR_OK;
    if (code == ERR_OK && epoll_ctl(holders->epoll, EPOLL_CTL_ADD, pidfd, &event))
        code = ERR_TOO_MANY;
    if (code != ERR_OK) {
        close(pidfd);
        return code;
    }
    struct holder *holder = *added = mem_new(sizeof *holder);
    *holder = (struct holder){.key = ++holders->last_key,
                              .pid = process->pid,
                              .group = process->group,
                              .pidfd = pidfd,
                              .identity = process_identity(pidfd),
                              .by_number = true,
                              .noted = process_now()};
    HASH_ADD(hh, holders->by_key, key, sizeof holder->key, holder);
    HASH_ADD(hh_pid, holders->by_pid, pid, sizeof holder->pid, holder);
    return ERR_OK;
}

/* Returns the group that is fenced even if the process has died, or 0. */
static pid_t bereaved_group(const struct holder *holder)
{
    return holder->counts[HOLDS] ? holder->group : 0;
}

static void put_on_record(struct holders *holders, const struct holder *holder)
{
    record_add(holders->mount->record,
               &(struct record_holder){holder->key, holder->pid, bereaved_group(holder), holder->noted});
}

/* Adds `step` to one of the holder's counts. This may free the holder. */
static void count(struct holders *holders, struct holder *holder, enum holding holding, int step)
{
    bool noted = is_noted(holder), held = holds_any(holder);
    pid_t group = bereaved_group(holder);
    holder->counts[holding] += (unsigned)step;
    holders->noted += (size_t)is_noted(holder) - noted;
    holders->holding += (size_t)holds_any(holder) - held;
    if (holds_any(holder) && (!held || group != bereaved_group(holder)))
        put_on_record(holders, holder);
    else if (held && !holds_any(holder))
        record_remove(holders->mount->record, holder->key);
    if (!is_noted(holder) && (holder->pidfd < 0 || HASH_COUNT(holders->by_key) - holders->noted > IDLE))
        holder_drop(holders, holder);
}

/* --- noting --- */

static int holder_note(struct holders *holders, struct holder *holder, enum holding holding, uint64_t *key)
{
    if (!is_noted(holder) && holders->noted >= holders->limit)
        return ERR_TOO_MANY;
    count(holders, holder, holding, 1);
    *key = holder->key;
    return ERR_OK;
}

int holders_note_process(struct mount *mount, const struct process *process, int pidfd, enum holding holding,
                         uint64_t *key)
{
    struct holders *holders = mount->holders;
    int code = ERR_OK;
    *key = 0;
    pthread_mutex_lock(&holders->lock);
    struct holder *holder = find_living(holders, process->pid);
    if (!holder)
        code = holder_add(holders, process, pidfd, &holder);
    else
        close(pidfd);
    if (code == ERR_OK)
        code = holder_note(holders, holder, holding, key);
    pthread_mutex_unlock(&holders->lock);
    return code;
}

/* Handles the common case, in which the thread is the first of a process that is already known. Returns false
 * otherwise. */
static bool note_known(struct holders *holders, pid_t pid, uint64_t identity, enum holding holding, uint64_t *key,
                       int *code)
{
    pthread_mutex_lock(&holders->lock);
    struct holder *holder = find_living(holders, pid);
    if (holder && identity && holder->identity != identity)
        *code = ERR_INVALID;
    else if (holder)
        *code = holder_note(holders, holder, holding, key);
    pthread_mutex_unlock(&holders->lock);
    return holder;
}

int holders_note(struct mount *mount, pid_t tid, uint64_t identity, enum holding holding, uint64_t *key)
{
    struct process process;
    int code;
    *key = 0;
    if (tid > 0 && note_known(mount->holders, tid, identity, holding, key, &code))
        return code;
    if (!process_read(tid, &process))
        return ERR_INVALID;
    int pidfd = process_open(process.pid);
    if (pidfd < 0)
        return errno == ESRCH ? ERR_INVALID : ERR_TOO_MANY;
    if (identity && process_identity(pidfd) != identity) {
        close(pidfd);
        return ERR_INVALID;
    }
    return holders_note_process(mount, &process, pidfd, holding, key);
}

void holders_drop(struct mount *mount, uint64_t key, enum holding holding)
{
    struct holders *holders = mount->holders;
    if (!key)
        return;
    pthread_mutex_lock(&holders->lock);
    struct holder *holder = holder_find(holders, key);
    if (holder && holder->counts[holding])
        count(holders, holder, holding, -1);
    pthread_mutex_unlock(&holders->lock);
}

void holders_turn(struct mount *mount, uint64_t key, enum holding to)
{
    struct holders *holders = mount->holders;
    pthread_mutex_lock(&holders->lock);
    struct holder *holder = key ? holder_find(holders, key) : NULL;
    if (holder && holder->counts[ASKS]) {
        count(holders, holder, to, 1);
        count(holders, holder, ASKS, -1);
    }
    pthread_mutex_unlock(&holders->lock);
}

bool holders_alive(struct mount *mount, uint64_t key)
{
    struct holders *holders = mount->holders;
    pthread_mutex_lock(&holders->lock);
    const struct holder *holder = holder_find(holders, key);
    bool alive = holder && holder->pidfd >= 0 && !process_ended(holder->pidfd);
    pthread_mutex_unlock(&holders->lock);
    return alive;
}

pid_t holders_process(struct mount *mount, uint64_t key, uint64_t *identity)
{
    struct holders *holders = mount->holders;
    pthread_mutex_lock(&holders->lock);
    const struct holder *holder = holder_find(holders, key);
    pid_t pid = holder ? holder->pid : 0;
    *identity = holder ? holder->identity : 0;
    pthread_mutex_unlock(&holders->lock);
    return pid;
}

uint64_t holders_count(struct mount *mount)
{
    struct holders *holders = mount->holders;
    pthread_mutex_lock(&holders->lock);
    uint64_t holding = holders->holding;
    pthread_mutex_unlock(&holders->lock);
    return holding;
}

uint64_t holders_new_key(struct mount *mount)
{
    struct holders *holders = mount->holders;
    pthread_mutex_lock(&holders->lock);
    uint64_t key = ++holders->last_key;
    pthread_mutex_unlock(&holders->lock);
    return key;
}

/* --- the end of a session --- */

void holders_lose(struct mount *mount)
{
    struct holders *holders = mount->holders;
    struct holder *holder, *next;
    pthread_mutex_lock(&holders->lock);
    struct fenced *lost = mem_array(holders->holding + 1, sizeof *lost);
    size_t lost_count = 0;
    HASH_ITER(hh, holders->by_key, holder, next)
    {
        if (!holds_any(holder))
            continue;
        lost[lost_count++] = (struct fenced){
            .key = holder->key, .pid = holder->pid, .group = bereaved_group(holder), .pidfd = holder->pidfd};
        if (holder->pidfd >= 0) /* the fence takes over the pidfd */
            epoll_ctl(holders->epoll, EPOLL_CTL_DEL, holder->pidfd, NULL);
        take_number(holders, holder);
        holder->pidfd = -1;
        holder_drop(holders, holder);
    }
    pthread_mutex_unlock(&holders->lock);
    fence_add(mount, lost, lost_count);
    free(lost);
}

/* --- the thread --- */

static void died(struct holders *holders, uint64_t key)
{
    pthread_mutex_lock(&holders->lock);
    struct holder *holder = holder_find(holders, key);
    bool noted = holder && is_noted(holder);
    if (noted)
        holder_on_process_death(holders, holder);
    else if (holder)
        holder_drop(holders, holder);
    pthread_mutex_unlock(&holders->lock);
    if (noted)
        owners_on_process_death(holders->mount, key);
}

static void *watch(void *arg)
{
    struct holders *holders = arg;
    struct epoll_event events[DEATHS];
    eventfd_t woken;
    pthread_setname_np(pthread_self(), "pact-holders");
    if (holders->inherits)
        owners_restore(holders->mount);
    while (!atomic_load(&holders->stopping)) {
        int wait_ms = owners_retry(holders->mount) ? RETRY_MS : fence_sweep(holders->mount) ? SWEEP_MS : -1;
        int deaths = epoll_wait(holders->epoll, events, DEATHS, wait_ms);
        for (int i = 0; i < deaths; i++) {
            if (events[i].data.u64)
                died(holders, events[i].data.u64);
            else
                eventfd_read(holders->wake, &woken);
        }
    }
    return NULL;
}

void holders_wake(struct mount *mount)
{
    eventfd_write(mount->holders->wake, 1);
}

struct holders *holders_new(struct mount *mount, size_t limit)
{
    struct holders *holders = mem_new(sizeof *holders);
    struct epoll_event event = {.events = EPOLLIN};
    holders->mount = mount;
    holders->limit = limit;
    holders->epoll = epoll_create1(EPOLL_CLOEXEC);
    holders->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    pthread_mutex_init(&holders->lock, NULL);
    if (holders->epoll >= 0 && holders->wake >= 0 && !epoll_ctl(holders->epoll, EPOLL_CTL_ADD, holders->wake, &event))
        return holders;
    holders_free(holders);
    return NULL;
}

int holders_start(struct holders *holders)
{
    holders->inherits = handover_left(holders->mount->handover);
    holders->running = !pthread_create(&holders->thread, NULL, watch, holders);
    return holders->running ? ERR_OK : ERR_TOO_MANY;
}

void holders_stop(struct holders *holders)
{
    if (!holders || !holders->running)
        return;
    atomic_store(&holders->stopping, true);
    eventfd_write(holders->wake, 1);
    pthread_join(holders->thread, NULL);
    holders->running = false;
}

void holders_free(struct holders *holders)
{
    struct holder *holder, *next;
    if (!holders)
        return;
    HASH_ITER(hh, holders->by_key, holder, next) holder_drop(holders, holder);
    if (holders->epoll >= 0)
        close(holders->epoll);
    if (holders->wake >= 0)
        close(holders->wake);
    pthread_mutex_destroy(&holders->lock);
    free(holders);
}
