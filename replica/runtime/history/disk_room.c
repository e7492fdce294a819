#include "replica/runtime/history/disk_room.h"

#include <inttypes.h>

#include "replica/runtime/history/audit_keep.h"
#include "replica/runtime/loop/pipeline.h"

enum {
    BYTES_PER_NODE = 150,
    BASE_BYTES = 8 * KIB, /* Every snapshot also has the members, the keys and some sessions. */
    /* One segment is being made ahead, one is taken before the next look, and the tree may grow by as much. */
    SPARE_SEGMENTS = 3,
};

uint64_t disk_room_snapshot_bytes(const struct replica *replica)
{
    return BASE_BYTES + state_bytes(replica->state) + BYTES_PER_NODE * state_nodes(replica->state);
}

void disk_room_make(struct replica *replica)
{
    struct disk_room *room = &replica->history.disk_room;
    const uint64_t bytes = disk_room_snapshot_bytes(replica) + SPARE_SEGMENTS * store_segment_bytes(replica->store);
    room->segment = store_segment_number(replica->store);
    room->fits_trail = store_make_room(replica->store, bytes + audit_keep_bytes(replica));
    room->is_short = !room->fits_trail && !store_make_room(replica->store, bytes);
    if (room->is_short)
        audit_keep_yield(replica);
}

static void report_loss(struct replica *replica)
{
    const uint64_t base = store_base_zxid(replica->store);
    replica->history.disk_room.losses = store_history_losses(replica->store);
    report(REPORT_WARN, "old history is dropped: %s; the log now begins after zxid %" PRIx64,
           store_history_loss(replica->store), base);
    replica_notify_zab(replica, &(struct zab_event){.kind = ZAB_PURGED, .zxid = base});
}

static bool awaits_snapshot(const struct replica *replica)
{
    if (replica->history.checkpoint.has_lacked_space)
        return false; /* The estimate may be too small, and only the log lets an operator delete files. */
    /* A full replica learns of no further commit. If a snapshot would free none of its log, only more log can help. */
    return !replica->full || pipeline_lags(replica) ||
           (replica_is_committed(replica) && store_snapshot_frees_log(replica->store, state_zxid(replica->state)));
}

/* A replica that writes nothing keeps its history, even if another program fills the disk. */
bool disk_room_look(struct replica *replica)
{
    const struct disk_room *room = &replica->history.disk_room;
    const bool has_grown = room->segment != store_segment_number(replica->store);
    if (has_grown)
        disk_room_make(replica);
    store_plan_snapshot(replica->store, awaits_snapshot(replica) ? disk_room_snapshot_bytes(replica) : 0);
    if (replica->full)
        audit_keep_yield(replica);
    if (room->losses != store_history_losses(replica->store))
        report_loss(replica);
    return has_grown && room->is_short;
}
