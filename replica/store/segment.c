/* segment.c - the files of the log: made ahead, full of written zeros, under consecutive numbers. */
#include "replica/store/disk_wait.h"
#include "replica/store/internal.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"

enum { SEGMENT_NUMBER, SEGMENT_SECTORS };
enum { MARGINS_PER_SEGMENT = 4 };

/* --- in memory --- */

static struct segment segment_new(uint64_t number, uint64_t sectors)
{
    struct segment segment = {.number = number, .sectors = sectors, .end = 1};
    segment.points = mem_array((size_t)(sectors / INDEX_SECTORS) + 1, sizeof *segment.points);
    return segment;
}

void segment_free(struct segment *segment)
{
    free(segment->points);
    segment->points = NULL;
}

static void list_add(struct store *store, const struct segment *segment)
{
    store->segments =
        mem_reserve(store->segments, &store->segment_room, store->segment_count + 1, sizeof store->segments[0]);
    store->segments[store->segment_count++] = *segment;
}

struct segment *segment_find(struct store *store, uint64_t number)
{
    uint64_t first = store->segments[0].number;
    if (number < first || number - first >= store->segment_count)
        return NULL;
    return &store->segments[number - first];
}

void segment_index(struct segment *segment, const struct index_point *point)
{
    if (segment->point_count > 0 && point->sector - segment->points[segment->point_count - 1].sector < INDEX_SECTORS)
        return;
    assert(segment->point_count <= segment->sectors / INDEX_SECTORS);
    segment->points[segment->point_count++] = *point;
}

/* --- on disk --- */

static int fill(const struct store *store, uint64_t number, char *text)
{
    const struct disk *disk = &store->disk;
    struct page page = {.field = {[SEGMENT_NUMBER] = number, [SEGMENT_SECTORS] = store->segment_sectors}};
    memcpy(page.identity, store->identity, STORE_IDENTITY_BYTES);
    uint8_t bytes[LOG_SECTOR_BYTES];
    page_seal(bytes, SEGMENT_MAGIC, &page);
    struct disk_file *file;
    int code = ERR_OK;
    int rc = disk->open(disk->self, SEGMENT_TMP, DISK_CREATE, &file);
    if (rc != 0)
        return disk_error(text, rc, SEGMENT_TMP, "create");
    if ((rc = disk->allocate(disk->self, file, store->segment_sectors * LOG_SECTOR_BYTES)) != 0)
        code = disk_error(text, rc, SEGMENT_TMP, "allocate");
    else if ((rc = disk->write(disk->self, file, 0, bytes, sizeof bytes)) != 0)
        code = disk_error(text, rc, SEGMENT_TMP, "write at offset 0");
    else if ((rc = disk->sync(disk->self, file)) != 0)
        code = disk_error(text, rc, SEGMENT_TMP, "sync");
    disk->close(disk->self, file);
    return code;
}

/* A plan is only an estimate, and the tree can grow until the snapshot begins. So a plan keeps a margin. */
static bool takes_space_of_snapshot(const struct store *store, uint64_t planned_bytes)
{
    const bool is_writing = store->writing;
    const uint64_t bytes = is_writing ? store->reserved_bytes : planned_bytes;
    if (bytes == 0)
        return false;
    const uint64_t room = store_room_bytes(store), segment_bytes = store_segment_bytes(store);
    if (is_writing)
        return room < bytes + segment_bytes;
    return room >= bytes && room < bytes + segment_bytes + segment_bytes / MARGINS_PER_SEGMENT;
}

/* Its content is durable before it has its name, and the name before anything is written to it. */
static int segment_create(const struct store *store, uint64_t number, uint64_t planned_bytes, struct segment *segment,
                          char *text)
{
    const struct disk *disk = &store->disk;
    char name[NAME_BYTES];
    segment_name(number, name);
    if (takes_space_of_snapshot(store, planned_bytes))
        return error_say(ERR_NO_SPACE, text, TEXT_BYTES, "%s: the free space is needed for a snapshot", name);
    int rc = disk->unlink(disk->self, SEGMENT_TMP);
    if (rc != 0 && rc != -ENOENT)
        return disk_error(text, rc, SEGMENT_TMP, "unlink");
    int code = fill(store, number, text);
    if (code == ERR_OK && (rc = disk->rename(disk->self, SEGMENT_TMP, name)) != 0)
        code = disk_error(text, rc, SEGMENT_TMP, "rename to %s", name);
    if (code == ERR_OK && (rc = disk->sync_directory(disk->self)) != 0)
        code = disk_error(text, rc, "data directory", "sync");
    if (code == ERR_OK)
        *segment = segment_new(number, store->segment_sectors);
    else
        (void)disk->unlink(disk->self, SEGMENT_TMP); /* gives the space back; else the next attempt does */
    return code;
}

static int page_accept(struct store *store, uint64_t number, const char *name, const uint8_t *bytes, int64_t size)
{
    struct page page;
    enum page_state state = page_check(bytes, SEGMENT_MAGIC, &page);
    if (state == PAGE_NEWER)
        return store_fail(store, ERR_BAD_FORMAT, "%s: unknown format: this program reads only version %d", name,
                          FORMAT_VERSION);
    if (state == PAGE_BAD)
        return store_fail(store, ERR_CORRUPT, "%s: corrupt at offset 0: the checksum is wrong", name);
    if (memcmp(page.identity, store->identity, STORE_IDENTITY_BYTES) != 0 || page.field[SEGMENT_NUMBER] != number)
        return store_fail(store, ERR_CORRUPT,
                          "%s: corrupt at offset 24: the file belongs to another log, or was renamed", name);
    if (page.field[SEGMENT_SECTORS] != store->segment_sectors)
        return store_fail(store, ERR_CORRUPT, "%s: corrupt at offset 48: the recorded size is wrong", name);
    if (size != (int64_t)(store->segment_sectors * LOG_SECTOR_BYTES))
        return store_fail(store, ERR_CORRUPT, "%s: corrupt: its size is %lld bytes instead of %llu", name,
                          (long long)size, (unsigned long long)store->segment_sectors * LOG_SECTOR_BYTES);
    return ERR_OK;
}

static int check_page(struct store *store, uint64_t number, const char *name)
{
    struct disk_file *file;
    int rc = store->disk.open(store->disk.self, name, DISK_READ, &file);
    if (rc != 0)
        return disk_error(store->text, rc, name, "open");
    uint8_t bytes[LOG_SECTOR_BYTES];
    int64_t size = store->disk.size(store->disk.self, file);
    int code = page_read(store, file, name, 0, bytes, store->text);
    store->disk.close(store->disk.self, file);
    return code == ERR_OK ? page_accept(store, number, name, bytes, size) : code;
}

int segment_load(struct store *store, struct log_place from)
{
    char name[NAME_BYTES];
    segment_name(from.number, name);
    if (store->segment_count > 0 && from.number != store->segments[store->segment_count - 1].number + 1)
        return store_fail(store, ERR_CORRUPT, "%s: the segment before it is missing", name);
    int code = from.sector == 0 ? check_page(store, from.number, name) : ERR_OK;
    if (code != ERR_OK)
        return code;
    struct segment segment = segment_new(from.number, store->segment_sectors);
    list_add(store, &segment);
    return ERR_OK;
}

void segments_forget(struct store *store)
{
    for (size_t i = 0; i < store->segment_count; i++) {
        segment_close(store, &store->segments[i]);
        segment_free(&store->segments[i]);
    }
    store->segment_count = 0;
}

int segment_open(struct store *store, struct segment *segment)
{
    if (segment->file != NULL)
        return ERR_OK;
    char name[NAME_BYTES];
    segment_name(segment->number, name);
    int rc = store->disk.open(store->disk.self, name, DISK_DIRECT, &segment->file);
    if (rc == 0)
        return ERR_OK;
    segment->file = NULL;
    return store_final(store, disk_error(store->text, rc, name, "open"));
}

void segment_close(struct store *store, struct segment *segment)
{
    if (segment->file != NULL)
        store->disk.close(store->disk.self, segment->file);
    segment->file = NULL;
}

/* --- made ahead --- */

static int try_add_next(struct store *store)
{
    struct preparer *preparer = &store->preparer;
    uint64_t number = store->segment_count > 0 ? store->segments[store->segment_count - 1].number + 1 : 1;
    /* Writes do not wait for a snapshot that would free no segment. */
    const bool is_useful = store->segment_count > 0 && store_snapshot_frees_log(store, UINT64_MAX);
    const uint64_t planned_bytes = is_useful ? store->planned_bytes : 0;
    struct segment next;
    int code = ERR_OK;
    if (preparer->running)
        pthread_mutex_lock(&preparer->lock);
    disk_wait_begin();
    while (preparer->making)
        pthread_cond_wait(&preparer->change, &preparer->lock);
    disk_wait_end();
    if (preparer->have)
        next = preparer->spare;
    else
        code = store_final(store, segment_create(store, number, planned_bytes, &next, store->text));
    preparer->have = preparer->wanted = false;
    if (preparer->running)
        pthread_mutex_unlock(&preparer->lock);
    if (code == ERR_OK)
        list_add(store, &next);
    return code;
}

int segment_add_next(struct store *store)
{
    int code;
    do
        code = try_add_next(store);
    while (history_yields(store, code));
    return code;
}

/* The thread keeps one segment in stock. If it fails, the store makes the segment itself when it needs it, and has
 * the error to report. */
static void *preparer_run(void *arg)
{
    struct store *store = arg;
    struct preparer *preparer = &store->preparer;
    char text[TEXT_BYTES];
    pthread_mutex_lock(&preparer->lock);
    while (!preparer->stop) {
        if (!preparer->wanted) {
            pthread_cond_wait(&preparer->change, &preparer->lock);
            continue;
        }
        preparer->wanted = false;
        preparer->making = true;
        pthread_mutex_unlock(&preparer->lock);
        const bool made =
            segment_create(store, preparer->number, store->planned_bytes, &preparer->spare, text) == ERR_OK;
        pthread_mutex_lock(&preparer->lock);
        preparer->have = made;
        preparer->making = false;
        pthread_cond_signal(&preparer->change);
    }
    pthread_mutex_unlock(&preparer->lock);
    return NULL;
}

void preparer_wake(struct store *store)
{
    struct preparer *preparer = &store->preparer;
    if (!preparer->running || store->tail + 1 < store->segment_count)
        return;
    pthread_mutex_lock(&preparer->lock);
    if (!preparer->have && !preparer->making) {
        preparer->number = store->segments[store->tail].number + 1;
        preparer->wanted = true;
        pthread_cond_signal(&preparer->change);
    }
    pthread_mutex_unlock(&preparer->lock);
}

int preparer_start(struct store *store, bool helper)
{
    struct preparer *preparer = &store->preparer;
    if (!helper)
        return ERR_OK;
    pthread_mutex_init(&preparer->lock, NULL);
    pthread_cond_init(&preparer->change, NULL);
    preparer->running = pthread_create(&preparer->thread, NULL, preparer_run, store) == 0;
    if (!preparer->running)
        return store_fail(store, ERR_TOO_MANY, "cannot start a thread");
    preparer_wake(store);
    return ERR_OK;
}

void preparer_stop(struct store *store)
{
    struct preparer *preparer = &store->preparer;
    if (preparer->running) {
        pthread_mutex_lock(&preparer->lock);
        preparer->stop = true;
        pthread_cond_signal(&preparer->change);
        pthread_mutex_unlock(&preparer->lock);
        pthread_join(preparer->thread, NULL);
        pthread_mutex_destroy(&preparer->lock);
        pthread_cond_destroy(&preparer->change);
    }
    if (preparer->have)
        segment_free(&preparer->spare);
    preparer->have = preparer->running = false;
}

int store_prepare(struct store *store)
{
    int code = store_alive(store);
    if (code != ERR_OK || store->tail + 1 < store->segment_count)
        return code;
    return segment_add_next(store);
}

int page_read(const struct store *store, struct disk_file *file, const char *name, uint64_t offset, uint8_t *page,
              char *text)
{
    int64_t n = store->disk.read(store->disk.self, file, offset, page, LOG_SECTOR_BYTES);
    if (n < 0)
        return disk_error(text, n, name, "read at offset %llu", (unsigned long long)offset);
    if (n < LOG_SECTOR_BYTES)
        return error_say(ERR_CORRUPT, text, TEXT_BYTES, "%s: ends in the middle of the page at offset %llu", name,
                         (unsigned long long)offset);
    return ERR_OK;
}
