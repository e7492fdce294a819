#include "fs/mount/ops/common/turn_wait.h"

#include <assert.h>
#include <stdlib.h>
#include <uthash.h>
#include <utlist.h>

#include "fs/mount/files/handle.h"
#include "proto/base/memory.h"

enum { UNCERTAIN_SESSION = 0 }; /* Calls watch this id in place of a name while the session is uncertain. */

enum turn_state {
    TURN_NEW,    /* The handler still has the call. */
    TURN_DUE,    /* The call is in the list `due`. */
    TURN_JUDGED, /* The client thread has the call. */
    TURN_ASLEEP, /* The call has its watches. */
};

struct watch {
    struct turn_wait *wait;
    struct watched *watched;
    struct watch *prev, *next;
};

struct watched {
    uint64_t id;
    struct watch *watches; /* It is never empty. */
    UT_hash_handle hh;
};

struct turn_wait {
    struct parked parked;
    turn_judge *judge;
    enum turn_state state;
    struct watch entry, ahead;
    struct turn_wait *prev, *next;
};

struct turns {
    struct mutex lock;
    struct turn_wait *due;
    struct watched *watched;
    size_t asleep;
};

/* An alarm cannot be taken back, so it names the entry, and may outlive the call. */
struct turn_alarm {
    struct alarm alarm;
    struct mount *mount;
    uint64_t entry;
};

struct turns *turns_new(void)
{
    struct turns *turns = mem_new(sizeof *turns);
    mutex_init(&turns->lock, RANK_TURNS);
    return turns;
}

/* --- the tables, locked --- */

static struct watched *find_watched(const struct turns *turns, uint64_t id)
{
    struct watched *watched;
    HASH_FIND(hh, turns->watched, &id, sizeof id, watched);
    return watched;
}

static void add_watch(struct turns *turns, struct turn_wait *wait, struct watch *watch, uint64_t id)
{
    struct watched *watched = find_watched(turns, id);
    if (!watched) {
        watched = mem_new(sizeof *watched);
        watched->id = id;
        HASH_ADD(hh, turns->watched, id, sizeof watched->id, watched);
    }
    *watch = (struct watch){.wait = wait, .watched = watched};
    DL_APPEND(watched->watches, watch);
}

static void remove_watch(struct turns *turns, struct watch *watch)
{
    struct watched *watched = watch->watched;
    DL_DELETE(watched->watches, watch);
    if (watched->watches)
        return;
    assert(turns->watched);
    HASH_DEL(turns->watched, watched);
    free(watched);
}

static void make_due(struct turns *turns, struct turn_wait *wait)
{
    assert(wait->state != TURN_DUE);
    if (wait->state == TURN_ASLEEP) {
        remove_watch(turns, &wait->entry);
        remove_watch(turns, &wait->ahead);
        turns->asleep--;
    }
    wait->state = TURN_DUE;
    DL_APPEND(turns->due, wait);
}

/* --- waking --- */

static void wake_watchers(struct turns *turns, uint64_t id)
{
    mutex_lock(&turns->lock);
    for (const struct watched *watched; (watched = find_watched(turns, id));)
        make_due(turns, watched->watches->wait);
    mutex_unlock(&turns->lock);
}

void turns_changed(struct turns *turns, const struct changes *changes)
{
    for (const struct change *change = changes->list; change < changes->list + changes->count; change++)
        if (change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME)
            wake_watchers(turns, change->id);
}

void turns_wake_all(struct turns *turns)
{
    mutex_lock(&turns->lock);
    while (turns->watched)
        make_due(turns, turns->watched->watches->wait);
    mutex_unlock(&turns->lock);
}

/* In any other state, the call is tested for an interrupt before it sleeps. */
static void wake_interrupted(struct parked *parked)
{
    struct turn_wait *wait = (struct turn_wait *)parked;
    struct mount *mount = parked->call->mount;
    mutex_lock(&mount->turns->lock);
    if (wait->state == TURN_ASLEEP)
        make_due(mount->turns, wait);
    mutex_unlock(&mount->turns->lock);
    client_wake_idle(mount->client);
}

static void ring_turn_alarm(struct alarm *alarm, bool stopping)
{
    const struct turn_alarm *timer = (struct turn_alarm *)alarm;
    if (!stopping) {
        wake_watchers(timer->mount->turns, timer->entry);
        client_wake_idle(timer->mount->client);
    }
    free(alarm);
}

/* --- judging --- */

void turn_await(struct call *call, turn_judge *judge, enum park_signals signals)
{
    struct mount *mount = call->mount;
    struct turn_wait *wait = mem_alloc(sizeof *wait);
    *wait = (struct turn_wait){
        .parked = {.call = call, .signals = signals, .stop_code = ERR_SESSION_EXPIRED, .cancel = wake_interrupted},
        .judge = judge,
        .state = TURN_NEW};
    park_watch_signals(&wait->parked);
    mutex_lock(&mount->turns->lock);
    make_due(mount->turns, wait);
    mutex_unlock(&mount->turns->lock);
    client_wake_idle(mount->client);
}

/* Returns NULL if no call is due. */
static struct turn_wait *take_due(struct turns *turns)
{
    mutex_lock(&turns->lock);
    struct turn_wait *wait = turns->due;
    if (wait) {
        DL_DELETE(turns->due, wait);
        wait->state = TURN_JUDGED;
    }
    mutex_unlock(&turns->lock);
    return wait;
}

/* Returns false if the call has been interrupted. */
static bool put_to_sleep(struct mount *mount, struct turn_wait *wait, const struct turn_obstacle *obstacle)
{
    struct turns *turns = mount->turns;
    const struct turn_alarm timer = {
        {.due_ms = obstacle->until_ms, .ring = ring_turn_alarm}, mount, wait->parked.call->handle->id};
    mutex_lock(&turns->lock);
    const bool sleeps = !wait->parked.is_interrupted;
    if (sleeps) {
        wait->state = TURN_ASLEEP;
        add_watch(turns, wait, &wait->entry, timer.entry);
        add_watch(turns, wait, &wait->ahead, obstacle->ahead);
        turns->asleep++;
    }
    mutex_unlock(&turns->lock);
    if (sleeps && obstacle->until_ms != UINT64_MAX)
        writeback_set_alarm(mount->writeback, mem_copy(&timer, sizeof timer));
    return sleeps;
}

bool turn_session_is_certain(const struct mount *mount)
{
    struct client_info info;
    mount_info(mount, &info);
    return info.state == CLIENT_CONNECTED && info.remaining_ms > 0;
}

static bool awaits_session(struct turns *turns)
{
    mutex_lock(&turns->lock);
    const bool awaits = find_watched(turns, UNCERTAIN_SESSION);
    mutex_unlock(&turns->lock);
    return awaits;
}

void turns_serve(struct mount *mount)
{
    if (awaits_session(mount->turns) && turn_session_is_certain(mount))
        wake_watchers(mount->turns, UNCERTAIN_SESSION);
    for (struct turn_wait *wait; (wait = take_due(mount->turns));) {
        struct turn_obstacle obstacle;
        if (wait->judge(wait->parked.call, &obstacle) || !put_to_sleep(mount, wait, &obstacle))
            unpark(&wait->parked, false);
    }
}

size_t turns_count_asleep(struct turns *turns)
{
    mutex_lock(&turns->lock);
    const size_t asleep = turns->asleep;
    mutex_unlock(&turns->lock);
    return asleep;
}

void turns_free(struct turns *turns)
{
    turns_wake_all(turns);
    for (struct turn_wait *wait; (wait = take_due(turns));)
        unpark(&wait->parked, true);
    mutex_destroy(&turns->lock);
    free(turns);
}
