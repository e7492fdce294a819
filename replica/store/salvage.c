/* salvage.c - recovery of a log that may be damaged.
 *
 * Damage divides the log into stretches that can be read. Each is scanned as if the log began with it. If the last
 * stretch reaches the log's end, and a whole snapshot reaches its beginning, no entry is missing: the earlier stretches
 * were history, and their segments are removed. Damage in the first segment that stays is skipped again at each start.
 *
 * Otherwise the log is refused and left as it is. The text then names the damage that ends the last stretch which a
 * snapshot reaches, because a cut there loses the least. */
#include "replica/store/internal.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/number.h"

struct damage {
    int code; /* ERR_OK: none has been found */
    char text[TEXT_BYTES];
    uint64_t snapshot; /* the newest one that is whole; 0: none */
    uint64_t kept;     /* the state can be restored up to this zxid */
    uint64_t last;     /* the last entry of the last stretch */
};

/* --- the next stretch --- */

/* Looks for the first sector of a batch behind place->sector. An unreadable segment has none. */
static bool find_batch(struct store *store, struct log_place *place)
{
    struct cursor cursor;
    bool found = false;
    cursor_init(&cursor, store, SCAN_SECTORS);
    int code = cursor_seek(&cursor, place->number, store->segment_sectors, 1, 0);
    while (code == ERR_OK && !found && ++place->sector < store->segment_sectors) {
        struct stamp stamp;
        uint8_t *at;
        code = cursor_sectors(&cursor, place->sector, 1, &at);
        found =
            code == ERR_OK && sector_check(at, cursor.seed, place->sector, &stamp) == SECTOR_WHOLE && stamp.index == 0;
    }
    cursor_close(&cursor);
    return found;
}

/* Moves `from` on, after a scan from there has stopped at `stop`. Returns false at the end of the log. */
static bool next_stretch(struct store *store, struct segment_numbers numbers, struct log_place stop,
                         struct log_place *from)
{
    if (stop.number > from->number) { /* That segment may be whole, and only not fit to those before it. */
        *from = (struct log_place){.number = stop.number};
        return true;
    }
    *from = stop;
    if (find_batch(store, from))
        return true;
    for (size_t i = 0; i < numbers.count; i++) {
        *from = (struct log_place){.number = numbers.list[i]};
        if (from->number > stop.number)
            return true;
    }
    return false;
}

/* --- the outcome --- */

static bool is_restorable(const struct store *store, const struct scan *scan, const struct damage *damage)
{
    return scan->begun && store->base <= damage->snapshot;
}

/* Takes note of a stretch that ended with `code`. Returns an error if the snapshots cannot be read. */
static int note_damage(struct store *store, const struct scan *scan, int code, struct damage *damage)
{
    const bool is_first = damage->code == ERR_OK;
    if (is_first || is_restorable(store, scan, damage)) {
        damage->code = code;
        memcpy(damage->text, store->text, TEXT_BYTES);
    }
    if (is_first) {
        const uint64_t base = store->base;
        store->base = 0; /* A snapshot from before this stretch may fit to a later one, after a truncation. */
        code = snapshot_newest_whole(store, &damage->snapshot);
        store->base = base;
        if (code != ERR_OK)
            return code;
    }
    if (is_restorable(store, scan, damage))
        damage->kept = store->last;
    return ERR_OK;
}

static int refuse_log(struct store *store, const struct damage *damage)
{
    const uint64_t kept = number_max(damage->kept, damage->snapshot);
    char lost[64] = "";
    if (damage->code != ERR_CORRUPT)
        return store_fail(store, damage->code, "%s", damage->text);
    if (damage->last > kept)
        (void)snprintf(lost, sizeof lost, ", at least up to zxid 0x%" PRIx64, damage->last);
    return store_fail(store, ERR_CORRUPT, "%s. Cutting the log there loses every write after zxid 0x%" PRIx64 "%s",
                      damage->text, kept, lost);
}

static int drop_earlier_stretches(struct store *store, struct segment_numbers numbers, const struct damage *damage)
{
    int code = ERR_OK;
    history_lost(store, damage->text);
    for (size_t i = 0; numbers.list[i] < store->segments[0].number && code == ERR_OK; i++)
        code = purge_segment_file(store, numbers.list[i]);
    return code == ERR_OK ? purge_before(store, store->base) : code;
}

int log_recover(struct store *store, struct segment_numbers numbers)
{
    struct log_place from = {.number = numbers.list[0]};
    struct damage damage = {.code = ERR_OK};
    struct scan scan;
    int code;
    for (;;) {
        code = log_scan(store, numbers, from, &scan);
        if (scan.begun)
            damage.last = store->last;
        if (code != ERR_CORRUPT && code != ERR_IO)
            break;
        code = note_damage(store, &scan, code, &damage);
        if (code != ERR_OK)
            return code;
        if (!next_stretch(store, numbers, scan.stop, &from))
            return refuse_log(store, &damage);
    }
    if (code != ERR_OK)
        return code;
    if (damage.code != ERR_OK && !is_restorable(store, &scan, &damage))
        return refuse_log(store, &damage);
    code = log_settle(store, &scan);
    return code == ERR_OK && damage.code != ERR_OK ? drop_earlier_stretches(store, numbers, &damage) : code;
}
