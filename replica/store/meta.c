/* meta.c - the file `meta`: one page with the format's version, the log's identity, the epochs and whose it is.
 *
 * It is replaced whole (temporary file, sync, rename, sync of the directory), so it is either the old or the new one.
 * Its checksum lies where it does in every version of the format: a newer one can be told from a damaged one. */
#include "replica/store/internal.h"

#include <assert.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

enum { META_SEGMENT_SECTORS, META_BEGUN, META_ACCEPTED, META_CURRENT, META_VOTER, META_SEAT, META_NOTES };
/* Bits of META_NOTES, whose upper half is `adopted`. Earlier releases ignore the field, and write a zero there. */
enum { NOTES_KEPT = 1, NOTES_RECOVERED = 2, NOTES_SUPERSEDED = 4, NOTES_ROLL_CALLED = 8, NOTES_FOUNDERS_VOTED = 16 };
enum { NOTES_REPEATS_SHIFT = 8 }; /* This byte counts the recoveries after the first. Earlier releases ignore it. */
/* Values of META_VOTER; pages from before there was such a field have a zero there. */
enum { VOTER_UNSAID, VOTER_NO, VOTER_YES };

void identity_make(uint8_t *identity)
{
    ssize_t n = getrandom(identity, STORE_IDENTITY_BYTES, 0);
    assert(n == STORE_IDENTITY_BYTES); /* never less for so few bytes */
}

bool store_is_in(const char *directory)
{
    char path[PATH_MAX];
    int len = snprintf(path, sizeof path, "%s/%s", directory, META_NAME);
    return len > 0 && (size_t)len < sizeof path && access(path, F_OK) == 0;
}

static struct epochs epochs_of(const struct page *page)
{
    struct epochs epochs = {(uint32_t)page->field[META_ACCEPTED], (uint32_t)page->field[META_CURRENT], false};
    uint64_t voter = page->field[META_VOTER];
    epochs.voter = voter == VOTER_YES || (voter == VOTER_UNSAID && epochs.current > 0);
    return epochs;
}

/* The field of the page, its lowest byte first: the id, then the members. */
static_assert(sizeof(struct member_ids) == sizeof(uint64_t), "the member ids fill one field of the page");

static uint64_t member_ids_pack(struct member_ids member_ids)
{
    uint64_t field = member_ids.id;
    for (unsigned i = 0; i < LIMIT_REPLICAS; i++)
        field |= (uint64_t)member_ids.members[i] << (8 + 8 * i);
    return field;
}

static struct member_ids member_ids_of(uint64_t field)
{
    struct member_ids member_ids = {.id = (uint8_t)field};
    for (unsigned i = 0; i < LIMIT_REPLICAS; i++)
        member_ids.members[i] = (uint8_t)(field >> (8 + 8 * i));
    return member_ids;
}

static uint64_t notes_pack(struct start_notes notes)
{
    const unsigned bits = NOTES_KEPT | (notes.recovered ? NOTES_RECOVERED : 0) |
                          (notes.superseded ? NOTES_SUPERSEDED : 0) | (notes.roll_called ? NOTES_ROLL_CALLED : 0) |
                          (notes.founders_voted ? NOTES_FOUNDERS_VOTED : 0);
    const unsigned repeats = notes.recovered > 0 ? notes.recovered - 1u : 0;
    return (uint64_t)notes.adopted << 32 | repeats << NOTES_REPEATS_SHIFT | bits;
}

static struct start_notes notes_of(uint64_t field)
{
    return (struct start_notes){.kept = (field & NOTES_KEPT) != 0,
                                .recovered =
                                    (uint8_t)(field & NOTES_RECOVERED ? (field >> NOTES_REPEATS_SHIFT) + 1 : 0),
                                .superseded = (field & NOTES_SUPERSEDED) != 0,
                                .roll_called = (field & NOTES_ROLL_CALLED) != 0,
                                .founders_voted = (field & NOTES_FOUNDERS_VOTED) != 0,
                                .adopted = (uint32_t)(field >> 32)};
}

static int page_accept(struct store *store, const uint8_t *bytes, bool *begun)
{
    struct page page;
    enum page_state state = page_check(bytes, META_MAGIC, &page);
    if (state == PAGE_BAD)
        return store_fail(store, ERR_CORRUPT, "meta: corrupt at offset 0: the checksum is wrong");
    if (state == PAGE_NEWER)
        return store_fail(store, ERR_BAD_FORMAT,
                          "meta: the data directory has an unknown format: this program reads only version %d",
                          FORMAT_VERSION);
    if (page.field[META_SEGMENT_SECTORS] < SEGMENT_SECTORS_MIN ||
        page.field[META_SEGMENT_SECTORS] > SEGMENT_SECTORS_MAX || page.field[META_ACCEPTED] > UINT32_MAX ||
        page.field[META_CURRENT] > UINT32_MAX || page.field[META_BEGUN] > 1 || page.field[META_VOTER] > VOTER_YES)
        return store_fail(store, ERR_CORRUPT, "meta: corrupt at offset 40: a value is out of range");
    memcpy(store->identity, page.identity, STORE_IDENTITY_BYTES);
    store->segment_sectors = page.field[META_SEGMENT_SECTORS];
    store->epochs = epochs_of(&page);
    store->member_ids = member_ids_of(page.field[META_SEAT]);
    store->start_notes = notes_of(page.field[META_NOTES]);
    *begun = page.field[META_BEGUN] != 0;
    return ERR_OK;
}

int meta_load(struct store *store, bool *found, bool *begun)
{
    *found = *begun = false;
    struct disk_file *file;
    int rc = store->disk.open(store->disk.self, META_NAME, DISK_READ, &file);
    if (rc == -ENOENT)
        return ERR_OK;
    if (rc != 0)
        return disk_error(store->text, rc, META_NAME, "open");
    uint8_t bytes[LOG_SECTOR_BYTES];
    int64_t size = store->disk.size(store->disk.self, file);
    int code = page_read(store, file, META_NAME, 0, bytes, store->text);
    store->disk.close(store->disk.self, file);
    if (code != ERR_OK)
        return code;
    if (size != LOG_SECTOR_BYTES)
        return store_fail(store, ERR_CORRUPT, "meta: corrupt at offset %d: the file is too long", LOG_SECTOR_BYTES);
    *found = true;
    return page_accept(store, bytes, begun);
}

static int write_page(struct store *store, const uint8_t *bytes)
{
    const struct disk *disk = &store->disk;
    int rc = disk->unlink(disk->self, META_TMP);
    if (rc != 0 && rc != -ENOENT)
        return disk_error(store->text, rc, META_TMP, "unlink");
    struct disk_file *file;
    rc = disk->open(disk->self, META_TMP, DISK_CREATE, &file);
    if (rc != 0)
        return disk_error(store->text, rc, META_TMP, "create");
    rc = disk->write(disk->self, file, 0, bytes, LOG_SECTOR_BYTES);
    int code = rc != 0 ? disk_error(store->text, rc, META_TMP, "write at offset 0") : ERR_OK;
    if (code == ERR_OK && (rc = disk->sync(disk->self, file)) != 0)
        code = disk_error(store->text, rc, META_TMP, "sync");
    disk->close(disk->self, file);
    return code;
}

int meta_save(struct store *store, bool begun, struct epochs epochs)
{
    struct page page = {.field = {[META_SEGMENT_SECTORS] = store->segment_sectors,
                                  [META_BEGUN] = begun,
                                  [META_ACCEPTED] = epochs.accepted,
                                  [META_CURRENT] = epochs.current,
                                  [META_VOTER] = epochs.voter ? VOTER_YES : VOTER_NO,
                                  [META_SEAT] = member_ids_pack(store->member_ids),
                                  [META_NOTES] = notes_pack(store->start_notes)}};
    memcpy(page.identity, store->identity, STORE_IDENTITY_BYTES);
    uint8_t bytes[LOG_SECTOR_BYTES];
    page_seal(bytes, META_MAGIC, &page);
    int code;
    do
        code = write_page(store, bytes);
    while (history_yields(store, code));
    if (code != ERR_OK) {
        (void)store->disk.unlink(store->disk.self, META_TMP); /* else the next save, or open, does it */
        return store_final(store, code);
    }
    int rc = store->disk.rename(store->disk.self, META_TMP, META_NAME);
    if (rc != 0)
        return store_final(store, disk_error(store->text, rc, META_TMP, "rename to %s", META_NAME));
    rc = store->disk.sync_directory(store->disk.self);
    if (rc != 0)
        return store_final(store, disk_error(store->text, rc, "data directory", "sync"));
    return ERR_OK;
}

struct epochs store_epochs(const struct store *store)
{
    return store->epochs;
}

int store_set_epochs(struct store *store, struct epochs epochs)
{
    int code = store_alive(store);
    if (code == ERR_OK)
        code = meta_save(store, true, epochs);
    if (code == ERR_OK)
        store->epochs = epochs;
    return code;
}

struct member_ids store_member_ids(const struct store *store)
{
    return store->member_ids;
}

int store_set_member_ids(struct store *store, struct member_ids member_ids)
{
    int code = store_alive(store);
    store->member_ids = member_ids;
    return code == ERR_OK ? meta_save(store, true, store->epochs) : code;
}

struct start_notes store_start_notes(const struct store *store)
{
    return store->start_notes;
}

int store_set_start_notes(struct store *store, struct start_notes notes)
{
    int code = store_alive(store);
    store->start_notes = notes;
    return code == ERR_OK ? meta_save(store, true, store->epochs) : code;
}
