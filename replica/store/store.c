#include "proto/base/number.h"
#include "replica/store/internal.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

/* --- open --- */

struct listing {
    uint64_t *segments, *snapshots; /* numbers, zxids */
    size_t segment_count, segment_room, snapshot_count, snapshot_room;
};

static int list_name(void *arg, const char *name)
{
    struct listing *listing = arg;
    uint64_t number;
    if (segment_name_parse(name, &number)) {
        listing->segments =
            mem_reserve(listing->segments, &listing->segment_room, listing->segment_count + 1, sizeof number);
        listing->segments[listing->segment_count++] = number;
    } else if (snapshot_name_parse(name, &number)) {
        listing->snapshots =
            mem_reserve(listing->snapshots, &listing->snapshot_room, listing->snapshot_count + 1, sizeof number);
        listing->snapshots[listing->snapshot_count++] = number;
    }
    return 0; /* other files of the directory are not ours */
}

static int list_directory(struct store *store, struct listing *listing)
{
    int rc = store->disk.list(store->disk.self, list_name, listing);
    if (rc != 0)
        return disk_error(store->text, rc, "data directory", "list");
    if (listing->segment_count > 0)
        qsort(listing->segments, listing->segment_count, sizeof(uint64_t), number_compare);
    if (listing->snapshot_count > 0)
        qsort(listing->snapshots, listing->snapshot_count, sizeof(uint64_t), number_compare);
    return ERR_OK;
}

/* What a crash left behind under its temporary name was never acknowledged. */
static int remove_leftovers(struct store *store)
{
    static const char *const names[] = {META_TMP, SEGMENT_TMP, SNAPSHOT_TMP};
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        int rc = store->disk.unlink(store->disk.self, names[i]);
        if (rc != 0 && rc != -ENOENT)
            return disk_error(store->text, rc, names[i], "unlink");
    }
    return ERR_OK;
}

/* A new data directory. `meta` comes first, so that a log without one is known to have lost it, and is completed
 * last, so that no log at all is known as lost too. */
static int create(struct store *store, bool found)
{
    int code = found ? ERR_OK : meta_save(store, false, (struct epochs){0});
    if (code == ERR_OK)
        code = segment_add_next(store);
    if (code == ERR_OK)
        code = meta_save(store, true, (struct epochs){0});
    return code;
}

static int load_files(struct store *store, const struct listing *listing)
{
    int code = ERR_OK;
    if (listing->segment_count == 0)
        return store_fail(store, ERR_CORRUPT, "every segment of the log is missing");
    for (size_t i = listing->snapshot_count; i > 0 && code == ERR_OK; i--)
        code = snapshot_load(store, listing->snapshots[i - 1]);
    if (code != ERR_OK)
        return code;
    return log_recover(store, (struct segment_numbers){listing->segments, listing->segment_count});
}

/* Room for what one sync may write: no more than two segments, where they are small. */
static void buffer_make(struct store *store)
{
    uint64_t sectors = PARTS_MAX * store->segment_sectors;
    if (sectors > BATCH_BYTES / LOG_SECTOR_BYTES)
        sectors = BATCH_BYTES / LOG_SECTOR_BYTES;
    store->buffer = sectors_alloc((size_t)sectors);
    store->buffer_bytes = (size_t)sectors * LOG_SECTOR_BYTES;
}

static int load_or_create(struct store *store, const struct listing *listing)
{
    bool found, begun;
    int code = meta_load(store, &found, &begun);
    if (code != ERR_OK)
        return code;
    buffer_make(store);
    if (begun)
        return load_files(store, listing);
    bool first_only = found && listing->segment_count == 1 && listing->segments[0] == 1;
    if (listing->snapshot_count > 0 || (listing->segment_count > 0 && !first_only))
        return store_fail(store, ERR_CORRUPT, "meta: missing, although the directory has a log or a snapshot");
    return create(store, found);
}

/* A snapshot that came from elsewhere and was made durable just before a crash, ahead of the log: it is the state to
 * go on from, if it is whole; if not, it was never acknowledged and the log has all that was. */
static int adopt_snapshot_ahead(struct store *store)
{
    uint64_t zxid = store_snapshot_zxid(store);
    const int code = zxid > store->last ? snapshot_newest_whole(store, &zxid) : ERR_OK;
    return code == ERR_OK && zxid > store->last ? log_restart(store, zxid) : code;
}

/* A log whose beginning was purged is only worth something together with a snapshot it reaches back to. */
static int check_reach(struct store *store)
{
    if (store->base == 0 || snapshot_newest(store, 0) != NULL)
        return ERR_OK;
    return snapshot_none_left(store);
}

static int load_store(struct store *store, bool helper)
{
    struct listing listing = {0};
    int code = remove_leftovers(store);
    if (code == ERR_OK)
        code = list_directory(store, &listing);
    if (code == ERR_OK)
        code = load_or_create(store, &listing);
    free(listing.segments);
    free(listing.snapshots);
    if (code == ERR_OK)
        code = adopt_snapshot_ahead(store);
    if (code == ERR_OK)
        code = check_reach(store);
    if (code != ERR_OK)
        return code;
    snapshot_count_from(store);
    return preparer_start(store, helper);
}

int store_open(const struct disk *disk, const struct store_options *options, struct store **opened, char *text,
               size_t text_len)
{
    static const struct store_options defaults = {0};
    if (options == NULL)
        options = &defaults;
    struct store *store = mem_new(sizeof *store);
    uint64_t bytes = options->segment_bytes != 0 ? options->segment_bytes : LOG_SEGMENT_BYTES;
    assert(bytes % LOG_SECTOR_BYTES == 0 && bytes / LOG_SECTOR_BYTES >= SEGMENT_SECTORS_MIN);
    store->disk = *disk;
    store->segment_sectors = bytes / LOG_SECTOR_BYTES;
    store->snapshots_kept = options->snapshots_kept != 0 ? options->snapshots_kept : LOG_SNAPSHOTS_KEPT;
    store->next_batch = 1;
    if (options->identity != NULL)
        memcpy(store->identity, options->identity, STORE_IDENTITY_BYTES);
    else
        identity_make(store->identity);
    int code = load_store(store, options->helper);
    if (code != ERR_OK) {
        (void)snprintf(text, text_len, "%s", store->text);
        store_close(store);
        store = NULL;
    }
    *opened = store;
    return code;
}

void store_close(struct store *store)
{
    if (store == NULL)
        return;
    assert(!store->writing); /* end the snapshot writer first */
    assert(store->job.count == 0);
    preparer_stop(store);
    segments_forget(store);
    free(store->segments);
    free(store->snapshots);
    free(store->marks);
    free(store->buffer);
    free(store);
}

/* --- what there is --- */

const uint8_t *store_identity(const struct store *store)
{
    return store->identity;
}

uint64_t store_last_zxid(const struct store *store)
{
    return store->appended;
}

uint64_t store_durable_zxid(const struct store *store)
{
    return store->last;
}

uint64_t store_base_zxid(const struct store *store)
{
    return store->base;
}

uint64_t store_log_bytes(const struct store *store)
{
    uint64_t sectors = 0;
    for (size_t i = 0; i < store->segment_count; i++)
        sectors += store->segments[i].end;
    return sectors * LOG_SECTOR_BYTES;
}

uint64_t store_log_offset(struct store *store, uint64_t zxid)
{
    struct segment *segment;
    const struct index_point *point = zxid < store->last ? log_point(store, zxid, &segment) : NULL;
    return point != NULL ? point->bytes : store->bytes;
}
