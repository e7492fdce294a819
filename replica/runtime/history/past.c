#include "replica/runtime/history/past.h"

#include <assert.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/os/process_memory.h"
#include "replica/runtime/core/clocks.h"
#include "replica/runtime/core/pipeline.h"
#include "replica/runtime/history/past_scratch.h"
#include "replica/state/load/excerpt.h"

enum {
    SLICE_BYTES = 256 * 1024,
    NAME_BYTES = 320,      /* about the memory of one name while a whole snapshot is loaded */
    TRIMS_BYTES = 16 * MIB /* The memory of a larger state is returned to the system at once. */
};

/* What the worker does with a slice. */
enum phase {
    LOADING,  /* An empty slice ends the snapshot. */
    APPLYING, /* An empty slice ends the entries. */
    AGAIN,    /* The excerpt needs a second pass. */
    BUILT
};

struct past {
    struct replica *replica;
    struct bytes path;   /* owned */
    uint64_t max_memory; /* bytes */
    uint64_t max_answer; /* bytes, as the query says */
    struct snapshot_reader *snapshot;
    struct log_reader *log;
    atomic_bool closed; /* It is freed when the worker is done. */
    bool working;       /* The worker owns the fields below. */
    int code;
    enum phase phase;
    struct moment until; /* The zxid is never 0. */
    struct scratch *scratch;
    struct excerpt *excerpt;        /* NULL if the whole state is being built, or after building */
    struct snapshot_loader *loader; /* of a whole state */
    uint64_t loaded;                /* bytes that the loader has got */
    struct state *state;
    struct arena *arena;
    uint8_t *slice; /* bytes of the snapshot; or entries, each after its length */
    size_t slice_len;
    uv_work_t work;
};

/* --- in the worker --- */

static uint64_t memory_of(const struct state *state)
{
    return state_nodes(state) * NAME_BYTES + state_bytes(state);
}

static int load_whole(struct past *past)
{
    if (past->slice_len == 0 && !past->loader) {
        past->state = state_new();
        return ERR_OK;
    }
    if (past->slice_len == 0) {
        const int code = loader_finish(past->loader, &past->state);
        if (code == ERR_OK)
            past->loader = NULL;
        return code;
    }
    if (!past->loader)
        past->loader = loader_new();
    past->loaded += past->slice_len;
    if (past->loaded + loader_nodes(past->loader) * NAME_BYTES > past->max_memory)
        return ERR_TOO_BIG;
    return loader_feed(past->loader, past->slice, past->slice_len);
}

static int load_slice(struct past *past)
{
    if (past->slice_len == 0)
        past->phase = APPLYING;
    return past->excerpt ? excerpt_load(past->excerpt, (struct bytes){past->slice, past->slice_len}) : load_whole(past);
}

static int replay_entry(struct past *past, const struct entry *entry, size_t len)
{
    struct result result;
    if (past->excerpt)
        return excerpt_apply(past->excerpt, entry, len);
    state_apply(past->state, entry, &result, NULL);
    return memory_of(past->state) > past->max_memory ? ERR_TOO_BIG : ERR_OK;
}

static uint64_t zxid_reached(const struct past *past)
{
    return past->excerpt ? excerpt_zxid(past->excerpt) : state_zxid(past->state);
}

static void free_excerpt(struct past *past)
{
    excerpt_free(past->excerpt);
    past_scratch_free(past->scratch);
    past->excerpt = NULL;
    past->scratch = NULL;
}

static int end_entries(struct past *past)
{
    past->until = (struct moment){.zxid = zxid_reached(past)};
    if (past->until.zxid == 0)
        return ERR_TOO_EARLY; /* No entry existed at that moment. */
    const int code = past->excerpt ? excerpt_finish(past->excerpt, &past->state) : ERR_OK;
    past->phase = past->state ? BUILT : AGAIN;
    if (past->state)
        free_excerpt(past);
    else
        past_scratch_empty(past->scratch);
    return code;
}

static int apply_slice(struct past *past)
{
    int code = past->slice_len == 0 ? end_entries(past) : ERR_OK;
    for (size_t at = 0, len; at < past->slice_len && code == ERR_OK; at += len) {
        struct entry entry;
        memcpy(&len, past->slice + at, sizeof len);
        at += sizeof len;
        arena_reset(past->arena);
        code = decode_entry((struct bytes){past->slice + at, len}, past->arena, &entry);
        if (code == ERR_OK && past->until.ns != 0 && entry.stamp_ns > past->until.ns)
            return end_entries(past);
        if (code == ERR_OK)
            code = replay_entry(past, &entry, len);
    }
    return code;
}

static void work_on_slice(uv_work_t *request)
{
    struct past *past = request->data;
    past->code = past->phase == LOADING ? load_slice(past) : apply_slice(past);
}

/* Each worker has a malloc arena of its own, which would keep the freed memory without malloc_trim. */
static void work_on_freeing(uv_work_t *request)
{
    struct past *past = request->data;
    const bool trims =
        past->code == ERR_TOO_BIG || past->loaded + (past->state ? memory_of(past->state) : 0) > TRIMS_BYTES;
    free_excerpt(past);
    loader_free(past->loader);
    state_free(past->state);
    arena_free(past->arena);
    free(past->slice);
    if (trims)
        malloc_trim(0);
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
        code = log_reader_open(past->replica->store, zxid_reached(past), &past->log);
    while (code == ERR_OK && past->slice_len < SLICE_BYTES) {
        code = log_reader_next(past->log, &zxid, &entry);
        if (code != ERR_OK || zxid == 0 || zxid > past->until.zxid)
            break;
        memcpy(past->slice + past->slice_len, &entry.len, sizeof entry.len);
        memcpy(past->slice + past->slice_len + sizeof entry.len, entry.at, entry.len);
        past->slice_len += sizeof entry.len + entry.len;
    }
    return code == ERR_NO_NODE ? ERR_TOO_EARLY : code;
}

static void close_readers(struct past *past)
{
    snapshot_reader_close(past->snapshot);
    log_reader_close(past->log);
    past->snapshot = NULL;
    past->log = NULL;
}

/* Opens the newest snapshot that is not after the requested moment, and reads its first slice. The slice is empty if
 * the log has everything from the start instead. */
static int begin_pass(struct past *past)
{
    past->phase = LOADING;
    for (uint64_t before = past->until.zxid + 1;; before = snapshot_reader_zxid(past->snapshot)) {
        int64_t stamp_ns;
        close_readers(past);
        past->slice_len = 0;
        int code = snapshot_reader_open(past->replica->store, before, &past->snapshot);
        if (code == ERR_CORRUPT && !store_has_bad_snapshot(past->replica->store, before))
            return ERR_TOO_EARLY; /* No snapshot is old enough, and the log was cut. */
        if (code != ERR_OK)
            return code == ERR_NO_NODE ? ERR_OK : code;
        code = snapshot_reader_next(past->snapshot, past->slice, SLICE_BYTES, &past->slice_len);
        if (code == ERR_OK && !snapshot_stamp((struct bytes){past->slice, past->slice_len}, &stamp_ns))
            code = ERR_CORRUPT;
        if (code != ERR_OK || past->until.ns == 0 || stamp_ns <= past->until.ns)
            return code;
    }
}

static int read_slice(struct past *past)
{
    switch (past->phase) {
    case LOADING:
        return snapshot_reader_next(past->snapshot, past->slice, SLICE_BYTES, &past->slice_len);
    case APPLYING:
        return read_entries(past);
    case AGAIN:
        return begin_pass(past);
    default:
        return ERR_OK;
    }
}

static void start_work(struct past *past, uv_work_cb work, uv_after_work_cb after)
{
    past->work.data = past;
    past->working = uv_queue_work(&past->replica->loop, &past->work, work, after) == 0;
    assert(past->working);
}

static void after_freeing(uv_work_t *request, int status)
{
    struct past *past = request->data;
    assert(status == 0); /* it is never cancelled */
    past->replica->history.has_past = false;
    if (!uv_is_closing((const uv_handle_t *)&past->replica->more))
        replica_wake(past->replica, 0); /* Another client may be waiting for its turn. */
    free((void *)(uintptr_t)past->path.at);
    free(past);
}

static void go_on(struct past *past);

static void after_slice(uv_work_t *request, int status)
{
    struct past *past = request->data;
    assert(status == 0); /* it is never cancelled */
    past->working = false;
    if (atomic_load(&past->closed)) {
        start_work(past, work_on_freeing, after_freeing);
        return;
    }
    if (past->code == ERR_OK)
        past->code = read_slice(past);
    go_on(past);
}

/*
 * A client learns only the error, so the details go to the log. A directory that only exceeds the client's own limit is
 * not logged.
 */
static void report_refusal(const struct past *past)
{
    char text[256];
    if (past->code == ERR_TOO_EARLY ||
        (past->code == ERR_TOO_BIG && past->max_answer != 0 && past->max_answer < past->max_memory / 4))
        return;
    past_explain(past, past->code, text, sizeof text);
    report(REPORT_WARN, "a look into the past is refused: %s", text);
}

/* Hands the slice just read to the worker, or wakes the loop if the state is complete or has failed. */
static void go_on(struct past *past)
{
    if (past->code == ERR_OK && past->phase != BUILT) {
        start_work(past, work_on_slice, after_slice);
        return;
    }
    if (past->code != ERR_OK)
        report_refusal(past);
    close_readers(past);
    replica_wake(past->replica, 0);
}

/* Returns half of the free memory. The other half is for the current tree to grow, and for errors in the estimates. */
static uint64_t memory_to_spare(void)
{
    const struct process_memory limit = process_memory_limit("");
    const uint64_t used = process_memory_used(limit.source);
    if (limit.bytes == 0)
        return UINT64_MAX;
    return limit.bytes > used + PAST_FIXED_BYTES ? (limit.bytes - used - PAST_FIXED_BYTES) / 2 : 0;
}

int past_open(struct replica *replica, const struct query *query, struct past **opened)
{
    const uint64_t applied = pipeline_applied(replica);
    if (replica->history.has_past)
        return ERR_TOO_MANY;
    struct past *past = mem_new(sizeof *past);
    past->replica = replica;
    past->path = (struct bytes){mem_copy(query->at.path.at, query->at.path.len), query->at.path.len};
    past->max_memory = memory_to_spare();
    past->max_answer = query->max_bytes;
    past->until = (struct moment){query->moment.zxid, clocks_stamp_at(replica, query->moment.ns)};
    if (past->until.zxid == 0 || past->until.zxid > applied)
        past->until.zxid = applied;
    past->slice = mem_alloc(SLICE_BYTES + sizeof(size_t) + LIMIT_ENTRY_BYTES);
    past->arena = arena_new();
    if (query->kind == QUERY_PAST) {
        past->scratch = past_scratch_new(replica->history.data_directory, &past->closed);
        past->excerpt = excerpt_new(&(struct excerpt_options){.path = query->at.path,
                                                              .depth = query->depth,
                                                              .max_answer = query->max_bytes,
                                                              .max_memory = past->max_memory,
                                                              .spare_content = PAST_SPARE_CONTENT_BYTES,
                                                              .sweep_bytes = PAST_SWEEP_BYTES,
                                                              .scratch = past->scratch});
    }
    replica->history.has_past = true;
    *opened = past;
    past->code = past->max_memory == 0 ? ERR_TOO_BIG : begin_pass(past);
    go_on(past);
    return ERR_OK;
}

bool past_is_over(const struct past *past, int *code)
{
    *code = past->working ? ERR_OK : past->code; /* A running worker owns past->code. */
    return !past->working;
}

void past_explain(const struct past *past, int code, char *text, size_t text_len)
{
    if (code == ERR_TOO_EARLY)
        snprintf(text, text_len,
                 "the log does not go back so far: it begins after zxid 0x%" PRIx64 " (see --history of pactd)",
                 store_base_zxid(past->replica->store));
    else if (code == ERR_TOO_BIG)
        snprintf(text, text_len,
                 "too much to be shown at once: the replica can spare %" PRIu64
                 " MiB of memory for the past; a directory further down may do",
                 past->max_memory / MIB);
    else if (code == ERR_NO_SPACE)
        snprintf(text, text_len, "the replica's disk has no room for the scratch file in which the past is built");
    else
        snprintf(text, text_len, "the past cannot be read: %s", error_text(code));
}

struct bytes past_asked_path(const struct past *past)
{
    return past->path;
}

struct state *past_state(struct past *past)
{
    return past->state;
}

void past_close(struct past *past)
{
    if (!past)
        return;
    close_readers(past);
    atomic_store(&past->closed, true);
    if (!past->working)
        start_work(past, work_on_freeing, after_freeing);
}
