#include "replica/runtime/history/retention.h"

#include <assert.h>
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/state.h"

enum { HEAD_BYTES = 256 }; /* The stamp is within this many bytes at the start of a snapshot. */

/* A snapshot on the disk. */
struct point {
    uint64_t zxid;
    int64_t stamp_ns;
    uint64_t bytes;
    uint64_t log_offset; /* as store_log_offset counts */
    struct point *next;  /* the next older snapshot */
};

struct retention {
    int64_t span_ns;
    uint64_t max_bytes;
    bool is_cut;          /* A limit has shortened the history, which has not regained its span yet. */
    struct point *points; /* owned; the newest first */
};

struct retention *retention_new(uint64_t span_ms, uint64_t max_bytes)
{
    struct retention *retention = calloc(1, sizeof *retention);
    assert(retention && span_ms <= LIMIT_HISTORY_MS);
    retention->span_ns = (int64_t)span_ms * 1000000;
    retention->max_bytes = max_bytes;
    return retention;
}

/* Forgets the point that *link leads to, and all older ones. */
static void drop_points(struct point **link)
{
    while (*link) {
        struct point *point = *link;
        *link = point->next;
        free(point);
    }
}

void retention_free(struct retention *retention)
{
    if (retention)
        drop_points(&retention->points);
    free(retention);
}

/* Reads the newest snapshot before a zxid (0: of all). Returns false if there is none, or it cannot be read. */
static bool read_point(struct store *store, uint64_t before, struct point *point)
{
    struct snapshot_reader *reader;
    uint8_t head[HEAD_BYTES];
    size_t len;
    if (snapshot_reader_open(store, before, &reader) != ERR_OK)
        return false;
    *point = (struct point){.zxid = snapshot_reader_zxid(reader), .bytes = snapshot_reader_bytes(reader)};
    point->log_offset = store_log_offset(store, point->zxid);
    const int code = snapshot_reader_next(reader, head, sizeof head, &len);
    snapshot_reader_close(reader);
    if (code == ERR_CORRUPT) /* The older snapshots and the log still show the time of a damaged one. */
        return read_point(store, point->zxid, point);
    return code == ERR_OK && snapshot_stamp((struct bytes){head, len}, &point->stamp_ns);
}

void retention_note_snapshots(struct retention *retention, struct store *store)
{
    const uint64_t known = retention->points ? retention->points->zxid : 0;
    struct point **link = &retention->points, found = {0};
    while (read_point(store, found.zxid, &found) && found.zxid > known) {
        struct point *point = mem_alloc(sizeof *point);
        *point = found;
        point->next = *link;
        *link = point;
        link = &point->next;
    }
    while (*link && (*link)->zxid >= store_base_zxid(store))
        link = &(*link)->next;
    drop_points(link); /* The snapshots were purged, or the log has restarted from a snapshot of the leader's. */
}

bool retention_plan(struct retention *retention, struct store *store, int64_t now_ns)
{
    const uint64_t log_end = store_log_offset(store, UINT64_MAX);
    const bool was_cut = retention->is_cut;
    uint64_t bytes = 0;
    uint32_t count = 1; /* the one that is being written */
    bool reaches = false, fits = true;
    retention_note_snapshots(retention, store);
    for (const struct point *point = retention->points; point && fits && !reaches; point = point->next) {
        bytes += point->bytes;
        fits = bytes + (log_end - point->log_offset) <= retention->max_bytes && count < LIMIT_HISTORY_SNAPSHOTS;
        reaches = fits && point->stamp_ns <= now_ns - retention->span_ns;
        count += fits;
    }
    if (fits && !reaches) { /* A store with fewer snapshots than it may keep also keeps its whole log. */
        fits = bytes + store_log_bytes(store) <= retention->max_bytes;
        count += fits;
    }
    store_keep_snapshots(store, count > LOG_SNAPSHOTS_KEPT ? count : LOG_SNAPSHOTS_KEPT);
    /* What is left after a cut fits, but is still too short. */
    retention->is_cut = !fits || (retention->is_cut && !reaches);
    return retention->is_cut && !was_cut;
}
