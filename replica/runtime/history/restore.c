#include "replica/runtime/history/restore.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/backup/backup.h"
#include "replica/backup/store_snapshot.h"
#include "replica/state/apply/apply.h"

/* Two restores of one backup share nothing but the time, so the epoch of a restored ensemble is read from the clock.
 * It counts half seconds since 2025, which lasts until 2059. An ensemble uses one epoch for each election. */
#define CLOCK_BEGINS_NS    INT64_C(1735689600000000000)
#define CLOCK_NS_PER_EPOCH INT64_C(500000000)
enum {
    EPOCHS_UNSEEN = 1000
}; /* Without a usable clock, an ensemble is assumed to have used at most this many further epochs. */
enum { PACED_EPOCHS = 20, NS_PER_SECOND = 1000000000 };

bool cluster_is_named(const struct state *state)
{
    static const uint8_t none[CLUSTER_ID_BYTES];
    return memcmp(state_cluster(state), none, sizeof none) != 0;
}

uint64_t restored_zxid(const struct state *state)
{
    return cluster_is_named(state) ? 0 : state_zxid(state);
}

/* Returns whether the store has neither entries nor promises. An epoch set by --first-epoch does not count. */
static bool store_is_unused(const struct store *store)
{
    const struct epochs epochs = store_epochs(store);
    return store_last_zxid(store) == 0 && store_snapshot_zxid(store) == 0 && !epochs.voter && epochs.current == 0;
}

static int read_state(const char *path, struct state **state, char *text, size_t text_len)
{
    struct backup_info info;
    char why[256];
    FILE *file = fopen(path, "re");
    if (!file)
        return error_say(ERR_ACCESS, text, text_len, "the backup %s: %s", path, strerror(errno));
    int code = backup_read(file, &info, state, why, sizeof why);
    fclose(file);
    if (code != ERR_OK) /* Not ERR_CORRUPT: the data directory is not damaged. */
        return error_say(ERR_BAD_FORMAT, text, text_len, "the backup %s: %s", path, why);
    if (state_leave_ensemble(*state)) {
        report(REPORT_INFO, "the backup %s: %" PRIu64 " znodes at zxid %" PRIx64, path, info.nodes, info.zxid);
        return ERR_OK;
    }
    state_free(*state);
    *state = NULL;
    return error_say(ERR_BAD_FORMAT, text, text_len, "the backup %s: it has reached the highest epoch", path);
}

static uint64_t epoch_at(int64_t ns)
{
    return ns > CLOCK_BEGINS_NS ? (uint64_t)((ns - CLOCK_BEGINS_NS) / CLOCK_NS_PER_EPOCH) : 0;
}

uint32_t restore_epoch(uint32_t epoch, int64_t stamp_ns, int64_t now_ns)
{
    const uint64_t then = epoch_at(stamp_ns), now = epoch_at(now_ns), unseen = (uint64_t)epoch + EPOCHS_UNSEEN;
    uint64_t next = number_max(now, epoch);
    if (epoch >= then + EPOCHS_UNSEEN) /* --first-epoch has put the ensemble ahead of the clock. */
        next = unseen + (now > then ? now - then : 0);
    else if (now + EPOCHS_UNSEEN < then || now == 0) /* One of the clocks is wrong. */
        next = number_max(now, unseen);
    return (uint32_t)number_max(epoch, number_min(next, INT32_MAX));
}

int restore_skip_epochs(struct store *store, const struct state *state)
{
    struct epochs epochs = store_epochs(store);
    const int64_t now_ns = clock_wall_ns();
    if (epoch_at(now_ns) + EPOCHS_UNSEEN < epoch_at(state_stamp_ns(state)))
        report(REPORT_WARN,
               "this host's clock is behind the last entry: fencing tokens may not be above all earlier ones");
    const uint32_t epoch = restore_epoch((uint32_t)(state_zxid(state) >> 32), state_stamp_ns(state), now_ns);
    epochs.accepted = (uint32_t)number_max(epochs.accepted, epoch);
    return store_set_epochs(store, epochs);
}

/* A restore waits for two epochs, so the next leader may be that far ahead. */
void restore_keep_pace(const struct store *store)
{
    const uint64_t now = epoch_at(clock_wall_ns()), accepted = store_epochs(store).accepted;
    if (now == 0 || accepted <= now + 1 || accepted > now + PACED_EPOCHS)
        return;
    const int64_t ns = (int64_t)(accepted - now - 1) * CLOCK_NS_PER_EPOCH;
    nanosleep(&(struct timespec){.tv_sec = (time_t)(ns / NS_PER_SECOND), .tv_nsec = (long)(ns % NS_PER_SECOND)}, NULL);
}

/* The epoch is written before the snapshot, because the data must never have a later epoch than the accepted one. */
int restore_write_state(struct store *store, struct state *state)
{
    struct epochs epochs = store_epochs(store);
    const uint32_t epoch = (uint32_t)(state_zxid(state) >> 32);
    int code = ERR_OK;
    if (epochs.accepted < epoch) {
        epochs.accepted = epoch;
        code = store_set_epochs(store, epochs);
    }
    if (code != ERR_OK)
        return code;
    struct snapshot_cursor *cursor = snapshot_begin(state);
    assert(cursor);
    code = store_write_snapshot(store, cursor);
    snapshot_end(cursor);
    return code;
}

void restore_read(const struct replica *replica, const char *path, struct restore *restore)
{
    if (!store_is_unused(replica->store)) {
        report(REPORT_WARN, "the data directory is in use already: the backup %s is passed over", path);
        return;
    }
    restore->path = mem_text(path);
    crash_report_set_snapshot(true);
    restore->code = read_state(path, &restore->state, restore->text, sizeof restore->text);
    crash_report_set_snapshot(false);
}

int restore_check(const struct restore *restore, char *text, size_t text_len)
{
    return restore->code == ERR_OK ? ERR_OK : error_say(restore->code, text, text_len, "%s", restore->text);
}

int restore_write(struct replica *replica, struct restore *restore, char *text, size_t text_len)
{
    if (!restore->state)
        return restore_check(restore, text, text_len);
    report(REPORT_INFO, "a new ensemble begins with the backup %s", restore->path);
    int code = restore_skip_epochs(replica->store, restore->state);
    if (code == ERR_OK)
        code = restore_write_state(replica->store, restore->state);
    restore_free(restore);
    if (code != ERR_OK) {
        const char *why = store_writer_error(replica->store);
        snprintf(text, text_len, "%s", why && *why ? why : store_error(replica->store));
    }
    return code;
}

void restore_drop(struct restore *restore)
{
    if (!restore->path)
        return;
    report(REPORT_WARN, "the ensemble exists already: the backup %s is passed over", restore->path);
    restore_free(restore);
}

static void on_delete(uv_work_t *work)
{
    unlink(work->data); /* After a failure, the next start passes the file over and tries again. */
}

static void on_deleted(uv_work_t *work, int status)
{
    (void)status;
    free(work->data);
    free(work);
}

void restore_delete_file(struct replica *replica, char *path)
{
    uv_work_t *work = mem_new(sizeof *work);
    work->data = path;
    const int failed = uv_queue_work(&replica->loop, work, on_delete, on_deleted);
    assert(!failed);
}

void restore_free(struct restore *restore)
{
    free(restore->path);
    state_free(restore->state);
    *restore = (struct restore){0};
}
