#include "fs/pactctl/switch/stored.h"

#include "proto/base/memory.h"
#include "proto/codec.h"
#include "replica/backup/store_snapshot.h"
#include "replica/state/apply/apply.h"
#include "replica/state/load/loader.h"
#include "replica/state/zk_origin.h"

enum {
    PIECE_BYTES = 256 * 1024,
    LIVE_READS = 5, /* A store can look damaged while its replica writes. */
};

/* --- reading --- */

static int load_stored_snapshot(struct snapshot_reader *reader, struct state **state)
{
    struct snapshot_loader *loader = loader_new();
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    size_t len;
    int code;
    while ((code = snapshot_reader_next(reader, piece, PIECE_BYTES, &len)) == ERR_OK && len > 0)
        loader_feed(loader, piece, len); /* loader_finish repeats the first error. */
    free(piece);
    if (code == ERR_OK)
        code = loader_finish(loader, state);
    if (code != ERR_OK)
        loader_free(loader);
    return code;
}

/* A damaged snapshot is passed over, as a replica does. */
static int load_whole_snapshot(struct store *store, struct state **state)
{
    int code = ERR_CORRUPT;
    for (uint64_t before = 0; code == ERR_CORRUPT;) {
        struct snapshot_reader *reader;
        code = snapshot_reader_open(store, before, &reader);
        if (code == ERR_NO_NODE) {
            *state = state_new();
            return ERR_OK;
        }
        if (code != ERR_OK)
            return code;
        before = snapshot_reader_zxid(reader);
        code = load_stored_snapshot(reader, state);
        snapshot_reader_close(reader);
    }
    return code;
}

static int apply_next_entry(struct log_reader *log, struct arena *arena, struct state *state)
{
    struct entry entry;
    struct result result;
    struct bytes bytes;
    uint64_t zxid;
    arena_reset(arena);
    int code = log_reader_next(log, &zxid, &bytes);
    if (code == ERR_OK)
        code = zxid > state_zxid(state) ? decode_entry(bytes, arena, &entry) : ERR_CORRUPT;
    if (code != ERR_OK)
        return code;
    if (entry.zxid != zxid)
        return ERR_CORRUPT;
    if (entry.request.kind == OP_SET_STATE_VERSION && entry.session == 0 && entry.request.state_version > STATE_VERSION)
        return ERR_BAD_FORMAT;
    state_apply(state, &entry, &result, NULL);
    return ERR_OK;
}

static int apply_stored_log(struct store *store, struct state *state)
{
    struct log_reader *log = NULL;
    if (store_last_zxid(store) <= state_zxid(state))
        return ERR_OK;
    struct arena *arena = arena_new();
    int code = log_reader_open(store, state_zxid(state), &log);
    while (code == ERR_OK && state_zxid(state) < store_last_zxid(store))
        code = apply_next_entry(log, arena, state);
    log_reader_close(log);
    arena_free(arena);
    return code;
}

static int read_disk(const struct disk *disk, struct stored *stored, char *text, size_t text_len)
{
    struct store *store;
    int code = store_open(disk, NULL, &store, text, text_len);
    if (code != ERR_OK)
        return code;
    state_free(stored->state);
    *stored = (struct stored){NULL, store_epochs(store), store_start_notes(store), store_member_ids(store)};
    code = load_whole_snapshot(store, &stored->state);
    if (code == ERR_OK)
        code = apply_stored_log(store, stored->state);
    snprintf(text, text_len, "%s", *store_error(store) != '\0' ? store_error(store) : error_text(code));
    store_close(store);
    return code;
}

static int read_beside_replica(const char *path, struct stored *stored, char *text, size_t text_len)
{
    struct disk disk;
    const int error = -disk_posix_inspect(path, &disk);
    if (error != 0)
        return error_say(ERR_IO, text, text_len, "%s", strerror(error));
    int code = ERR_CORRUPT;
    for (int i = 0; i < LIVE_READS && code != ERR_OK; i++)
        code = read_disk(&disk, stored, text, text_len);
    disk_posix_close(&disk);
    return code;
}

int stored_read(struct switch_run *run, struct stored *stored)
{
    char text[LIMIT_TEXT_BYTES];
    *stored = (struct stored){.state = state_new()};
    if (!store_is_in(run->data_path)) /* A store that cannot be read must not pass for an empty one. */
        return errno == ENOENT ? EXIT_DONE : fail("%s: %s", run->data_path, strerror(errno));
    local_dir_act_as_owner(&run->data);
    const int code = run->disk.self != NULL ? read_disk(&run->disk, stored, text, sizeof text)
                                            : read_beside_replica(run->data_path, stored, text, sizeof text);
    local_dir_act_as_caller();
    return code == ERR_OK ? EXIT_DONE : fail("%s: %s", run->data_path, text);
}

bool stored_is_unused(const struct stored *stored)
{
    return state_is_pending(stored->state) && !stored->notes.roll_called && stored->epochs.current == 0;
}

/* --- writing --- */

static int write_disk(const struct disk *disk, const char *path, struct snapshot_cursor *cursor, uint32_t epoch)
{
    char text[LIMIT_TEXT_BYTES];
    struct store *store;
    if (store_open(disk, NULL, &store, text, sizeof text) != ERR_OK)
        return fail("%s: %s", path, text);
    int code = EXIT_DONE;
    if (store_set_epochs(store, (struct epochs){.accepted = epoch}) != ERR_OK ||
        store_write_snapshot(store, cursor) != ERR_OK)
        code =
            fail("%s: %s", path, *store_writer_error(store) != '\0' ? store_writer_error(store) : store_error(store));
    store_close(store);
    return code;
}

int stored_write(const struct local_dir *dir, struct snapshot_cursor *cursor, uint32_t epoch)
{
    struct disk disk;
    local_dir_act_as_owner(dir);
    char *opened =
        mem_format("/proc/self/fd/%d", dir->fd); /* The owner could replace the directory's name by a link. */
    const int error = -disk_posix_open(opened, &disk);
    free(opened);
    const int code =
        error == 0 ? write_disk(&disk, dir->path, cursor, epoch) : fail("%s: %s", dir->path, strerror(error));
    if (error == 0)
        disk_posix_close(&disk);
    local_dir_act_as_caller();
    return code;
}
