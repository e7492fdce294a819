/* history.c - giving up history, when the disk is short of space or a file of the history is damaged.
 *
 * The newest snapshot and the log after it always stay. Before anything older goes, this process has read all of that
 * snapshot, so that a damaged one never becomes the only one. */
#include "replica/store/internal.h"

#include <stdio.h>
#include <string.h>

#include "proto/base/number.h"

/* --- losses --- */

uint64_t store_history_losses(const struct store *store)
{
    return store->losses;
}

const char *store_history_loss(const struct store *store)
{
    return store->loss_text;
}

/* --- dropping --- */

/* Returns the oldest snapshot before which a file can be removed, or 0. */
static uint64_t next_oldest(const struct store *store)
{
    for (size_t i = 0; i < store->snapshot_count; i++) {
        const struct snapshot *snapshot = &store->snapshots[i];
        if (snapshot->state != SNAPSHOT_BAD && snapshot->zxid >= store->base &&
            (i > 0 || (store->tail > 0 && store->segments[1].after <= snapshot->zxid)))
            return snapshot->zxid;
    }
    return 0;
}

/* Returns whether the newest snapshot is whole, and not before this zxid. */
static bool is_covered(struct store *store, uint64_t zxid)
{
    uint64_t newest = 0;
    return store_alive(store) == ERR_OK && store_snapshot_zxid(store) >= zxid &&
           snapshot_newest_whole(store, &newest) == ERR_OK && newest >= zxid;
}

/* Returns whether a file was removed. The text of the store still tells of the caller's error, unless the disk fails.
 */
static bool drop_before(struct store *store, uint64_t zxid, const char *cause)
{
    const size_t files = store->snapshot_count + store->segment_count;
    char text[TEXT_BYTES];
    memcpy(text, store->text, TEXT_BYTES);
    if (zxid > 0 && is_covered(store, zxid) && purge_before(store, zxid) == ERR_IO)
        return false;
    if (store_alive(store) == ERR_OK)
        memcpy(store->text, text, TEXT_BYTES);
    if (store->snapshot_count + store->segment_count == files)
        return false;
    history_lost(store, cause);
    return true;
}

bool store_drop_history(struct store *store)
{
    return drop_before(store, next_oldest(store), "the disk is short of space");
}

bool history_yields(struct store *store, int code)
{
    return code == ERR_NO_SPACE && store_drop_history(store);
}

bool history_drop_segment(struct store *store, uint64_t number)
{
    const struct segment *next = segment_find(store, number + 1);
    if (next == NULL || next > &store->segments[store->tail])
        return false;
    return drop_before(store, next->after, store->text) && segment_find(store, number) == NULL;
}

/* --- space --- */

uint64_t store_room_bytes(const struct store *store)
{
    return (uint64_t)store->disk.room(store->disk.self);
}

uint64_t store_segment_bytes(const struct store *store)
{
    return store->segment_sectors * LOG_SECTOR_BYTES;
}

uint64_t store_segment_number(const struct store *store)
{
    return store->segments[store->tail].number;
}

/* Some file systems show freed space only later, so the removed segments are counted too. */
bool store_make_room(struct store *store, uint64_t bytes)
{
    const uint64_t before = store_room_bytes(store), segments = store->segment_count;
    uint64_t room = before;
    while (room < bytes && store_drop_history(store))
        room = number_max(store_room_bytes(store),
                          before + (segments - store->segment_count) * store_segment_bytes(store));
    return room >= bytes;
}

bool store_snapshot_frees_log(const struct store *store, uint64_t zxid)
{
    const uint64_t newest = store_snapshot_zxid(store);
    for (size_t i = store->tail; i > 0 && store->segments[i].after > newest; i--)
        if (store->segments[i].after <= zxid)
            return true;
    return false;
}
