/* Snapshots of the state on disk: the cursor is read in slices on the loop, each slice is written by a worker, and
 * serving goes on between them.
 *
 *   much log since the last one, or little space ─► slice ─► worker writes ─► slice … ─► worker commits ─► purge
 *
 * The worker commits only a snapshot whose records the loader accepts. A whole load would triple the time and double
 * the memory. So the worker loads the whole tree only after a refusal, whose cause may be in how the records fit. */
#include "replica/runtime/history/checkpoint.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/backup/loadable.h"
#include "replica/backup/store_snapshot.h"
#include "replica/runtime/history/audit_keep.h"
#include "replica/runtime/history/disk_room.h"
#include "replica/runtime/history/retention.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/runtime/loop/runtime.h"
#include "replica/store/disk_wait.h"
#include "replica/store/snapshot_due.h"

enum { SLICE_BYTES = 256 * 1024, RETRY_MS = 60000 };

static void next_slice(struct replica *replica);

static void end(struct checkpoint *checkpoint)
{
    if (checkpoint->cursor)
        snapshot_end(checkpoint->cursor);
    checkpoint->cursor = NULL;
    checkpoint->writer = NULL;
    loader_free(checkpoint->loader);
    checkpoint->loader = NULL;
    free(checkpoint->slice);
    checkpoint->slice = NULL;
}

static void report_unloadable(struct replica *replica)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    char cause[LIMIT_TEXT_BYTES];
    loadable_explain(replica->state, loader_refused_id(checkpoint->loader), cause, sizeof cause);
    report(REPORT_ERROR,
           "a new snapshot does not load, which is a bug: %s. The older snapshots and the log are "
           "kept; " SEE_ALL_FAIL_ALIKE,
           cause);
    checkpoint->is_unloadable = true;
}

/* Abandons the snapshot and retries: at once if history can make room for it, and otherwise later. The log is still
 * there, so nothing is lost. */
static void abandon_snapshot(struct replica *replica, int code)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    const char *cause = store_writer_error(replica->store);
    if (code == ERR_INVALID)
        report_unloadable(replica);
    end(checkpoint);
    if (code == ERR_NO_SPACE && store_drop_history(replica->store))
        return;
    checkpoint->has_lacked_space = code == ERR_NO_SPACE;
    if (code != ERR_INVALID)
        report(REPORT_ERROR, "writing a snapshot failed: %s; retrying in %d s",
               cause && *cause ? cause : error_text(code), RETRY_MS / 1000);
    checkpoint->not_before_ms = clock_ms() + RETRY_MS;
    checkpoint->awaited_bytes = UINT64_MAX;
    if (code == ERR_NO_SPACE)
        checkpoint->awaited_bytes = number_max(store_room_bytes(replica->store) + store_segment_bytes(replica->store),
                                               disk_room_snapshot_bytes(replica));
}

/* Decides what the purge after the next snapshot keeps. */
static void plan_history(struct replica *replica)
{
    struct retention *retention = replica->history.checkpoint.retention;
    if (retention && retention_plan(retention, replica->store, state_stamp_ns(replica->state)))
        report(REPORT_WARN,
               "the past goes back less far than --history says: it would take more than --history-size, or than %u "
               "snapshots (--snapshot-every)",
               LIMIT_HISTORY_SNAPSHOTS);
}

static void finish(struct replica *replica)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    uint64_t zxid = snapshot_zxid(checkpoint->cursor), nodes = snapshot_nodes(checkpoint->cursor);
    plan_history(replica);
    pipeline_sync(replica); /* A full disk withdraws what is not synced, and only the pipeline can undo its part. */
    int code = store_snapshot_done(replica->store, zxid);
    if (code != ERR_OK) {
        abandon_snapshot(replica, code);
        return;
    }
    report(REPORT_INFO, "snapshot at zxid %" PRIx64 ": %" PRIu64 " znodes in %" PRIu64 " ms", zxid, nodes,
           clock_ms() - checkpoint->begun_ms);
    checkpoint->written_bytes = checkpoint->read_bytes;
    checkpoint->is_unloadable = false;
    checkpoint->has_lacked_space = false;
    end(checkpoint);
    disk_room_make(replica);
    replica->retry_ms = 0; /* If the disk was full, it may have space now. */
    replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_PURGED, .zxid = store_base_zxid(replica->store)});
}

/* Runs in a worker thread. */
static void work(uv_work_t *request)
{
    struct checkpoint *checkpoint = request->data;
    audit_keep_write(CONTAINER_OF(checkpoint, struct replica, history.checkpoint));
    crash_report_set_snapshot(true);
    if (checkpoint->slice_len == 0)
        checkpoint->code = store_snapshot_commit(checkpoint->writer, checkpoint->loader);
    else
        checkpoint->code =
            store_snapshot_add(checkpoint->writer, checkpoint->loader, checkpoint->slice, checkpoint->slice_len);
    crash_report_set_snapshot(false);
    uv_sem_post(&checkpoint->written);
}

static void take_result(struct replica *replica, bool stopping)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    bool committed = checkpoint->slice_len == 0;
    audit_keep_end_save(replica);
    bool stopped = stopping && !committed;
    if ((checkpoint->code != ERR_OK || stopped) && !committed)
        snapshot_writer_abort(checkpoint->writer);
    if (checkpoint->code != ERR_OK)
        abandon_snapshot(replica, checkpoint->code);
    else if (committed)
        finish(replica);
    else if (stopped)
        end(checkpoint);
    else
        next_slice(replica);
}

static void worked(uv_work_t *request, int status)
{
    struct checkpoint *checkpoint = request->data;
    const bool is_awaited = checkpoint->slice_state == SLICE_AWAITED;
    assert(status == 0); /* it is never cancelled */
    uv_sem_destroy(&checkpoint->written);
    checkpoint->slice_state = SLICE_NONE;
    if (!is_awaited)
        take_result(CONTAINER_OF(checkpoint, struct replica, history.checkpoint), false);
}

static void next_slice(struct replica *replica)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    crash_report_set_snapshot(true);
    checkpoint->slice_len = snapshot_read(checkpoint->cursor, checkpoint->slice, SLICE_BYTES);
    crash_report_set_snapshot(false);
    checkpoint->read_bytes += checkpoint->slice_len;
    checkpoint->work.data = checkpoint;
    assert(checkpoint->slice_state == SLICE_NONE);
    checkpoint->slice_state = SLICE_WORKING;
    int failed = uv_sem_init(&checkpoint->written, 0);
    failed |= uv_queue_work(&replica->loop, &checkpoint->work, work, worked);
    assert(!failed);
}

static bool is_due(const struct replica *replica)
{
    return snapshot_is_due(&(struct snapshot_facts){.log_bytes = store_since_snapshot_bytes(replica->store),
                                                    .log_entries = store_since_snapshot_entries(replica->store),
                                                    .tree_bytes = disk_room_snapshot_bytes(replica),
                                                    .written_bytes = replica->history.checkpoint.written_bytes,
                                                    .every_entries = replica->history.checkpoint.every_entries});
}

/* The log may be long while none of it is applied, as on a follower that has not learnt yet how much is committed. */
static bool has_news(const struct replica *replica)
{
    return replica_is_committed(replica) && !pipeline_is_ahead_of_disk(replica) &&
           state_zxid(replica->state) > store_snapshot_zxid(replica->store);
}

/* Returns whether the disk needs the space that a snapshot would take from the log. */
static bool makes_room(const struct replica *replica)
{
    return (replica->full || replica->history.disk_room.is_short) &&
           store_snapshot_frees_log(replica->store, state_zxid(replica->state));
}

static bool wanted(const struct replica *replica, uint64_t now_ms)
{
    const struct checkpoint *checkpoint = &replica->history.checkpoint;
    return !checkpoint->cursor && checkpoint->slice_state == SLICE_NONE && has_news(replica) &&
           !replica->ensemble.install.writer &&
           (now_ms >= checkpoint->not_before_ms || store_room_bytes(replica->store) >= checkpoint->awaited_bytes) &&
           (makes_room(replica) || is_due(replica) || checkpoint->is_unloadable);
}

void checkpoint_tick(struct replica *replica, uint64_t now_ms)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    if (!wanted(replica, now_ms))
        return;
    crash_report_set_snapshot(true);
    checkpoint->cursor = snapshot_begin(replica->state);
    crash_report_set_snapshot(false);
    if (!checkpoint->cursor)
        return; /* all cursors are in use; one is kept free, so this does not last */
    checkpoint->begun_ms = now_ms;
    checkpoint->read_bytes = 0;
    checkpoint->not_before_ms = 0;
    disk_room_make(replica);
    checkpoint->slice = mem_alloc(SLICE_BYTES);
    checkpoint->loader = checkpoint->is_unloadable ? loader_new() : loader_new_checking();
    int code = snapshot_writer_begin(replica->store, snapshot_zxid(checkpoint->cursor), &checkpoint->writer);
    if (code != ERR_OK) {
        abandon_snapshot(replica, code);
        return;
    }
    const uint64_t bytes = disk_room_snapshot_bytes(replica);
    if (store_room_bytes(replica->store) >= bytes) /* Otherwise the log makes better use of the space. */
        snapshot_writer_reserve(checkpoint->writer, bytes);
    report(REPORT_DEBUG, "snapshot at zxid %" PRIx64 " begun", snapshot_zxid(checkpoint->cursor));
    audit_keep_begin_save(replica);
    next_slice(replica);
}

/* The caller may be in the middle of a turn, so the loop must not run. Its callbacks would see a half-changed replica,
 * and a request to stop would be lost. */
void checkpoint_stop(struct replica *replica)
{
    struct checkpoint *checkpoint = &replica->history.checkpoint;
    if (checkpoint->slice_state != SLICE_WORKING)
        return;
    checkpoint->slice_state = SLICE_AWAITED;
    disk_wait_begin();
    uv_sem_wait(&checkpoint->written);
    disk_wait_end();
    take_result(replica, true);
}

/* --- the last one --- */

/* Returns whether replaying the log since the last snapshot is slow compared with loading a snapshot. The log record of
 * a change has about 150 bytes. */
static bool worthwhile(const struct replica *replica)
{
    enum { LITTLE_BYTES = 512 * 1024, BYTES_PER_NODE = 15 };
    uint64_t log = store_since_snapshot_bytes(replica->store);
    return log >= LITTLE_BYTES && log >= BYTES_PER_NODE * state_nodes(replica->state);
}

void checkpoint_last(struct replica *replica)
{
    const uint64_t begun_ms = clock_ms();
    const struct checkpoint *checkpoint = &replica->history.checkpoint;
    if (checkpoint->none_at_end || checkpoint->is_unloadable || !has_news(replica) || !worthwhile(replica))
        return;
    struct snapshot_cursor *cursor = snapshot_begin(replica->state);
    assert(cursor); /* nobody reads one any more */
    plan_history(replica);
    disk_room_make(replica);
    audit_keep_save(replica);
    int code = store_write_snapshot(replica->store, cursor);
    if (code != ERR_OK)
        report(REPORT_WARN, "a last snapshot could not be written: %s", store_writer_error(replica->store));
    else
        report(REPORT_INFO, "a last snapshot at zxid %" PRIx64 ": %" PRIu64 " znodes in %" PRIu64 " ms",
               snapshot_zxid(cursor), snapshot_nodes(cursor), clock_ms() - begun_ms);
    snapshot_end(cursor);
    disk_room_look(replica);
}
