#include "replica/runtime/loop/log_sync.h"

#include <assert.h>

#include "proto/base/number.h"
#include "replica/runtime/loop/runtime.h"
#include "replica/store/disk_wait.h"

enum {
    NS_PER_MS = 1000000,
    LOOP_MS = 25,      /* A longer sync would hold up a ping. */
    WORKER_TIMES = 20, /* Slow syncs come in spells, so the worker goes on for this multiple of their time. */
    CALM_MS = 1000,    /* A disk that was quick for this time has recovered from a stall of any length. */
};

/* --- measuring --- */

/* A quick sync between slow ones is no recovery, unless the disk has been quick for as long as it was slow. */
static void note_overload(struct log_sync *sync)
{
    if (sync->took_ms >= SLOWER_MS) {
        sync->overload_ms += sync->took_ms;
        sync->recovers_ms = sync->ended_ms + number_min(sync->took_ms, CALM_MS);
    } else if (sync->ended_ms >= sync->recovers_ms) {
        sync->overload_ms = 0;
    }
}

void log_sync_note(struct log_sync *sync, uint64_t took_ms)
{
    sync->before_ms = sync->took_ms;
    sync->took_ms = took_ms;
    sync->stall_ms = took_ms >= SLOWER_MS ? sync->stall_ms + took_ms : 0;
    sync->ended_ms = clock_ms();
    note_overload(sync);
    if (sync->took_ms >= LOOP_MS)
        sync->by_worker_ms = number_max(sync->by_worker_ms, sync->ended_ms + WORKER_TIMES * sync->took_ms);
}

static void note_log_sync(struct replica *replica, uint64_t took_ns)
{
    log_sync_note(&replica->log_sync, took_ns / NS_PER_MS);
    histogram_add(&replica->syncs, took_ns);
    slow_note(&replica->slow_syncs, took_ns, replica->log_sync.ended_ms);
}

uint64_t log_sync_pending_ms(const struct log_sync *sync)
{
    const bool is_pending = sync->state == LOG_SYNC_WORKING || sync->state == LOG_SYNC_AWAITED;
    return is_pending ? (clock_ns() - sync->begun_ns) / NS_PER_MS : 0;
}

uint64_t log_sync_age_ms(const struct log_sync *sync)
{
    return sync->state == LOG_SYNC_WORKING ? log_sync_pending_ms(sync) : 0;
}

static bool is_remembered(const struct log_sync *sync)
{
    return sync->state == LOG_SYNC_WORKING || clock_ms() - sync->ended_ms < SLOW_SHOWN_MS;
}

uint64_t log_sync_ms(const struct log_sync *sync)
{
    return is_remembered(sync) ? number_max(sync->took_ms, log_sync_age_ms(sync)) : 0;
}

uint64_t log_sync_usual_ms(const struct log_sync *sync)
{
    const uint64_t age_ms = log_sync_age_ms(sync);
    return age_ms >= LIMIT_SLOW_MS ? age_ms : is_remembered(sync) ? number_min(sync->took_ms, sync->before_ms) : 0;
}

/* --- the worker --- */

static void sync_in_worker(uv_work_t *request)
{
    struct replica *replica = request->data;
    store_sync_work(replica->store);
    replica->log_sync.worked_ns = clock_ns();
    uv_sem_post(&replica->log_sync.done);
}

static void after_sync(uv_work_t *request, int status)
{
    struct replica *replica = request->data;
    struct log_sync *sync = &replica->log_sync;
    assert(status == 0 && (sync->state == LOG_SYNC_WORKING || sync->state == LOG_SYNC_AWAITED));
    uv_sem_destroy(&sync->done);
    sync->state = sync->state == LOG_SYNC_WORKING ? LOG_SYNC_WORKED : LOG_SYNC_IDLE;
    if (replica->polling) /* Otherwise the replica has ended. */
        replica_wake(replica, 0);
}

static int start_sync(struct replica *replica)
{
    struct log_sync *sync = &replica->log_sync;
    const int code = store_sync_begin(replica->store);
    if (code != ERR_OK)
        return code;
    replica->pending_bytes = 0;
    sync->state = LOG_SYNC_WORKING;
    sync->begun_ns = clock_ns();
    sync->work.data = replica;
    int failed = uv_sem_init(&sync->done, 0);
    failed |= uv_queue_work(&replica->loop, &sync->work, sync_in_worker, after_sync);
    assert(!failed);
    return ERR_OK;
}

int log_sync_wait(struct replica *replica)
{
    struct log_sync *sync = &replica->log_sync;
    if (sync->state == LOG_SYNC_WORKING) {
        sync->state = LOG_SYNC_AWAITED;
        disk_wait_begin();
        uv_sem_wait(&sync->done);
        disk_wait_end();
    } else if (sync->state == LOG_SYNC_WORKED) {
        sync->state = LOG_SYNC_IDLE;
    } else {
        return ERR_OK;
    }
    note_log_sync(replica, sync->worked_ns - sync->begun_ns);
    return store_sync_end(replica->store);
}

/* --- syncing --- */

static bool has_unsynced(const struct replica *replica)
{
    return store_last_zxid(replica->store) > store_durable_zxid(replica->store);
}

int log_sync_all(struct replica *replica)
{
    int code = log_sync_wait(replica);
    replica->pending_bytes = 0;
    if (code != ERR_OK || !has_unsynced(replica))
        return code;
    const uint64_t from_ns = clock_ns();
    code = store_sync(replica->store);
    note_log_sync(replica, clock_ns() - from_ns);
    return code;
}

int log_sync_turn(struct replica *replica)
{
    struct log_sync *sync = &replica->log_sync;
    const int code = sync->state == LOG_SYNC_WORKED ? log_sync_wait(replica) : ERR_OK;
    if (code != ERR_OK || sync->state != LOG_SYNC_IDLE || !has_unsynced(replica))
        return code;
    const bool is_slow = sync->took_ms >= LOOP_MS || clock_ms() < sync->by_worker_ms;
    return is_slow || session_table_has_clients(&replica->session_table) ? start_sync(replica) : log_sync_all(replica);
}
