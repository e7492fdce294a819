#include "replica/backup/stored_state.h"

#include <inttypes.h>

#include "proto/base/memory.h"
#include "proto/codec.h"
#include "proto/os/crash_report.h"
#include "replica/state/apply/apply.h"
#include "replica/state/load/loader.h"

enum { PIECE_BYTES = 256 * 1024 };

struct reading {
    struct store *store;
    uint64_t before;
    struct state *state;
    char *text;
    size_t text_len;
};

static int store_failed(const struct reading *reading, int code)
{
    return error_say(code, reading->text, reading->text_len, "%s", store_error(reading->store));
}

static int too_new(const struct reading *reading)
{
    return error_say(ERR_BAD_FORMAT, reading->text, reading->text_len,
                     "the data has a newer state version than this program supports (%d)", STATE_VERSION);
}

/* --- the snapshot --- */

/* After ERR_CORRUPT, the store passes that snapshot over. */
static int load_stored_snapshot(struct snapshot_reader *reader, struct state **state)
{
    struct snapshot_loader *loader = loader_new();
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    size_t len;
    int code;
    while ((code = snapshot_reader_next(reader, piece, PIECE_BYTES, &len)) == ERR_OK && len > 0)
        loader_feed(loader, piece, len); /* loader_finish repeats the first error. */
    free(piece);
    if (code == ERR_OK && (code = loader_finish(loader, state)) == ERR_CORRUPT)
        snapshot_reader_refuse(reader);
    if (code != ERR_OK)
        loader_free(loader);
    return code;
}

static int load_newest_snapshot(struct reading *reading)
{
    int code;
    do {
        struct snapshot_reader *reader;
        code = snapshot_reader_open(reading->store, reading->before, &reader);
        if (code == ERR_NO_NODE) {
            reading->state = state_new();
            return ERR_OK;
        }
        if (code == ERR_CORRUPT && store_snapshot_zxid(reading->store) != 0)
            return error_say(ERR_NO_NODE, reading->text, reading->text_len,
                             "zxid 0x%" PRIx64 " is too old: no snapshot from before that entry is left",
                             reading->before);
        if (code != ERR_OK)
            return store_failed(reading, code);
        crash_report_set_snapshot(true);
        code = load_stored_snapshot(reader, &reading->state);
        crash_report_set_snapshot(false);
        snapshot_reader_close(reader);
    } while (code == ERR_CORRUPT);
    if (code == ERR_BAD_FORMAT)
        return too_new(reading);
    return code == ERR_OK ? ERR_OK : store_failed(reading, code);
}

/* --- the log --- */

static int apply_stored_entry(const struct reading *reading, uint64_t zxid, struct bytes bytes, struct arena *arena)
{
    struct entry entry;
    struct result result;
    arena_reset(arena);
    const int code = decode_entry(bytes, arena, &entry);
    if (code == ERR_BAD_FORMAT)
        return too_new(reading);
    if (code != ERR_OK || entry.zxid != zxid)
        return error_say(ERR_CORRUPT, reading->text, reading->text_len, "the entry at zxid 0x%" PRIx64 " is malformed",
                         zxid);
    if (entry.request.kind == OP_SET_STATE_VERSION && entry.session == 0 && entry.request.state_version > STATE_VERSION)
        return too_new(reading);
    crash_report_set_zxid(zxid);
    state_apply(reading->state, &entry, &result, NULL);
    crash_report_set_zxid(0);
    return ERR_OK;
}

static int apply_stored_log(const struct reading *reading, struct log_reader *log, struct arena *arena)
{
    for (;;) {
        struct bytes bytes;
        uint64_t zxid;
        int code = log_reader_next(log, &zxid, &bytes);
        if (code != ERR_OK)
            return store_failed(reading, code);
        if (zxid == reading->before) /* The end of the log has the zxid 0. */
            return ERR_OK;
        if (reading->before != 0 && (zxid == 0 || zxid > reading->before))
            return error_say(ERR_NO_NODE, reading->text, reading->text_len,
                             "the log has no entry at zxid 0x%" PRIx64 "; it ends at zxid 0x%" PRIx64, reading->before,
                             store_last_zxid(reading->store));
        code = apply_stored_entry(reading, zxid, bytes, arena);
        if (code != ERR_OK)
            return code;
    }
}

int stored_state_read(struct store *store, uint64_t before, struct state **state, char *text, size_t text_len)
{
    struct reading reading = {.store = store, .before = before, .text = text, .text_len = text_len};
    struct log_reader *log;
    int code = load_newest_snapshot(&reading);
    *state = reading.state;
    if (code != ERR_OK)
        return code;
    code = log_reader_open(store, state_zxid(reading.state), &log);
    if (code != ERR_OK)
        return store_failed(&reading, code);
    struct arena *arena = arena_new();
    code = apply_stored_log(&reading, log, arena);
    arena_free(arena);
    log_reader_close(log);
    return code;
}
