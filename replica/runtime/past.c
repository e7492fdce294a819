#include "replica/runtime/past.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/memory.h"
#include "replica/runtime/pipeline.h"

enum { SLICE_BYTES = 256 * 1024 };

struct past {
    struct replica *replica;
    uint64_t until_zxid;
    int64_t until_ns;
    struct snapshot_reader *snapshot; /* NULL: all of it has been read */
    struct log_reader *log;
    int code;
    bool working; /* The worker owns the fields below. */
    bool closed;  /* it is freed when the worker is done */
    bool over;    /* The state is complete. */
    struct snapshot_loader *loader;
    struct state *state; /* NULL: the loader has it still */
    struct arena *arena;
    uint8_t *slice; /* bytes of the snapshot; or entries, each after its length */
    size_t slice_len;
    uv_work_t work;
};

/* --- in the worker --- */

static int load_slice(struct past *past)
{
    if (past->slice_len > 0)
        return loader_feed(past->loader, past->slice, past->slice_len);
    int code = loader_finish(past->loader, &past->state);
    if (code == ERR_OK)
        past->loader = NULL;
    return code;
}

static int apply_slice(struct past *past)
{
    for (size_t at = 0, len; at < past->slice_len && !past->over; at += len) {
        struct entry entry;
        struct result result;
        memcpy(&len, past->slice + at, sizeof len);
        at += sizeof len;
        arena_reset(past->arena);
        int code = decode_entry((struct bytes){past->slice + at, len}, past->arena, &entry);
        if (code != ERR_OK)
            return code;
        past->over = past->until_ns != 0 && entry.stamp_ns > past->until_ns;
        if (!past->over)
            state_apply(past->state, &entry, &result, NULL);
    }
    return ERR_OK;
}

static void work_on_slice(uv_work_t *request)
{
    struct past *past = request->data;
    past->code = !past->state ? load_slice(past) : apply_slice(past);
}

/* --- in the loop --- */

/* Reads up to SLICE_BYTES of entries, or one entry that is larger. */
static int read_entries(struct past *past)
{
    uint64_t zxid = 0;
    struct bytes entry;
    int code = ERR_OK;
    past->slice_len = 0;
    if (!past->log)
        code = log_reader_open(past->replica->store, state_zxid(past->state), &past->log);
    while (code == ERR_OK && past->slice_len < SLICE_BYTES) {
        code = log_reader_next(past->log, &zxid, &entry);
        if (code != ERR_OK || zxid == 0 || zxid > past->until_zxid)
            break;
        memcpy(past->slice + past->slice_len, &entry.len, sizeof entry.len);
        memcpy(past->slice + past->slice_len + sizeof entry.len, entry.at, entry.len);
        past->slice_len += sizeof entry.len + entry.len;
    }
    past->over = past->slice_len == 0;
    return code;
}

static int read_slice(struct past *past)
{
    if (past->state)
        return read_entries(past);
    return snapshot_reader_next(past->snapshot, past->slice, SLICE_BYTES, &past->slice_len);
}

static void past_free(struct past *past)
{
    loader_free(past->loader);
    state_free(past->state);
    arena_free(past->arena);
    free(past->slice);
    free(past);
}

static void go_on(struct past *past);

static void after_slice(uv_work_t *request, int status)
{
    struct past *past = request->data;
    assert(status == 0); /* it is never cancelled */
    past->working = false;
    if (past->closed) {
        past_free(past);
        return;
    }
    if (past->code == ERR_OK && !past->over)
        past->code = read_slice(past);
    go_on(past);
}

/* Hands the slice just read to the worker, or wakes the loop if the state is complete or has failed. */
static void go_on(struct past *past)
{
    if (past->code != ERR_OK || past->over) {
        replica_wake(past->replica, 0);
        return;
    }
    past->work.data = past;
    past->working = uv_queue_work(&past->replica->loop, &past->work, work_on_slice, after_slice) == 0;
    assert(past->working);
}

/* Opens the newest snapshot that is not after the requested moment, and reads its first slice. */
static int open_snapshot(struct past *past)
{
    uint64_t before = past->until_zxid + 1;
    for (;;) {
        int64_t stamp_ns;
        int code = snapshot_reader_open(past->replica->store, before, &past->snapshot);
        if (code == ERR_CORRUPT && !store_has_bad_snapshot(past->replica->store, before))
            return ERR_NO_NODE; /* No snapshot is old enough, and the log was cut. */
        if (code != ERR_OK)
            return code;
        code = snapshot_reader_next(past->snapshot, past->slice, SLICE_BYTES, &past->slice_len);
        if (code == ERR_OK && !snapshot_stamp((struct bytes){past->slice, past->slice_len}, &stamp_ns))
            code = ERR_CORRUPT;
        if (code != ERR_OK || past->until_ns == 0 || stamp_ns <= past->until_ns)
            return code;
        before = snapshot_reader_zxid(past->snapshot);
        snapshot_reader_close(past->snapshot);
        past->snapshot = NULL;
    }
}

int past_open(struct replica *replica, uint64_t zxid, int64_t ns, struct past **opened, char *text, size_t text_len)
{
    const uint64_t applied = pipeline_applied(replica);
    if (replica->has_past)
        return error_say(ERR_TOO_MANY, text, text_len, "the replica shows its past to another client");
    struct past *past = mem_new(sizeof *past);
    past->replica = replica;
    past->until_zxid = zxid == 0 || zxid > applied ? applied : zxid;
    past->until_ns = clocks_stamp_at(replica, ns);
    past->slice = mem_alloc(SLICE_BYTES + sizeof(size_t) + LIMIT_ENTRY_BYTES);
    past->arena = arena_new();
    int code = open_snapshot(past);
    if (code == ERR_OK) {
        past->loader = loader_new();
    } else if (code == ERR_NO_NODE) { /* the log has everything from the start */
        past->state = state_new();
        code = read_slice(past);
    }
    if (code != ERR_OK) {
        snapshot_reader_close(past->snapshot);
        log_reader_close(past->log);
        past_free(past);
        if (code != ERR_NO_NODE)
            return error_say(code, text, text_len, "the past cannot be read: %s", error_text(code));
        return error_say(ERR_NO_NODE, text, text_len,
                         "the log does not go back so far: it begins after zxid 0x%" PRIx64 " (see --history of pactd)",
                         store_base_zxid(replica->store));
    }
    replica->has_past = true;
    *opened = past;
    go_on(past);
    return ERR_OK;
}

bool past_is_over(const struct past *past, int *code)
{
    *code = past->working ? ERR_OK : past->code; /* A running worker owns past->code. */
    return !past->working && (past->over || past->code != ERR_OK);
}

struct state *past_state(struct past *past)
{
    return past->state;
}

void past_close(struct past *past)
{
    if (!past)
        return;
    past->replica->has_past = false;
    snapshot_reader_close(past->snapshot);
    log_reader_close(past->log);
    past->closed = true;
    if (!past->working)
        past_free(past);
}
