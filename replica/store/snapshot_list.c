/* snapshot_list.c - which snapshots there are, and how much the log has grown since the newest one. */
#include "replica/store/internal.h"

#include <string.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

void snapshot_add(struct store *store, uint64_t zxid, enum snapshot_state state)
{
    size_t at = store->snapshot_count;
    while (at > 0 && store->snapshots[at - 1].zxid >= zxid)
        at--;
    if (at < store->snapshot_count && store->snapshots[at].zxid == zxid) {
        store->snapshots[at].state = state; /* written anew */
        return;
    }
    store->snapshots =
        mem_reserve(store->snapshots, &store->snapshot_room, store->snapshot_count + 1, sizeof store->snapshots[0]);
    memmove(store->snapshots + at + 1, store->snapshots + at,
            (store->snapshot_count - at) * sizeof store->snapshots[0]);
    store->snapshots[at] = (struct snapshot){.zxid = zxid, .state = state};
    store->snapshot_count++;
}

static struct snapshot *snapshot_find(const struct store *store, uint64_t zxid)
{
    for (size_t i = 0; i < store->snapshot_count; i++)
        if (store->snapshots[i].zxid == zxid)
            return &store->snapshots[i];
    return NULL;
}

void snapshot_whole(struct store *store, uint64_t zxid)
{
    struct snapshot *snapshot = snapshot_find(store, zxid);
    if (snapshot != NULL && snapshot->state == SNAPSHOT_UNREAD)
        snapshot->state = SNAPSHOT_WHOLE;
}

void snapshot_bad(struct store *store, uint64_t zxid)
{
    struct snapshot *snapshot = snapshot_find(store, zxid);
    store_note(store, "%s", store->text);
    if (snapshot == NULL || snapshot->state == SNAPSHOT_BAD)
        return;
    snapshot->state = SNAPSHOT_BAD;
    history_lost(store, store->text);
    snapshot_count_from(store);
}

struct snapshot *snapshot_newest(const struct store *store, uint64_t before)
{
    for (size_t i = store->snapshot_count; i-- > 0;) {
        struct snapshot *snapshot = &store->snapshots[i];
        if (snapshot->state != SNAPSHOT_BAD && snapshot->zxid >= store->base &&
            (before == 0 || snapshot->zxid < before))
            return snapshot;
    }
    return NULL;
}

bool store_has_bad_snapshot(const struct store *store, uint64_t before)
{
    const uint64_t newest = store_snapshot_zxid(store);
    for (size_t i = 0; i < store->snapshot_count && store->snapshots[i].zxid < before; i++)
        if (store->snapshots[i].state == SNAPSHOT_BAD && store->snapshots[i].zxid >= number_max(store->base, newest))
            return true;
    return false;
}

uint64_t store_snapshot_zxid(const struct store *store)
{
    const struct snapshot *newest = snapshot_newest(store, 0);
    return newest != NULL ? newest->zxid : 0;
}

uint64_t store_earliest_zxid(const struct store *store)
{
    for (size_t i = 0; store->base != 0 && i < store->snapshot_count; i++)
        if (store->snapshots[i].state != SNAPSHOT_BAD && store->snapshots[i].zxid >= store->base)
            return store->snapshots[i].zxid;
    return 0;
}

uint64_t store_since_snapshot_bytes(const struct store *store)
{
    return store->bytes - store->since_bytes;
}

uint64_t store_since_snapshot_entries(const struct store *store)
{
    return store->entries - store->since_entries;
}

void snapshot_count_from(struct store *store)
{
    const struct snapshot *newest = snapshot_newest(store, 0);
    struct segment *segment;
    const struct index_point *point = newest != NULL ? log_point(store, newest->zxid, &segment) : NULL;
    bool all = newest != NULL && newest->zxid >= store->last;
    store->since_entries = all ? store->entries : point != NULL ? point->entries : 0;
    /* The index point may be hundreds of entries before the snapshot. Zxids ascend, so their distance is a closer
     * bound, and exact within an epoch. */
    if (newest != NULL && !all && store_since_snapshot_entries(store) > store->last - newest->zxid)
        store->since_entries = store->entries - (store->last - newest->zxid);
    store->since_bytes = all ? store->bytes : point != NULL ? point->bytes : 0;
}
