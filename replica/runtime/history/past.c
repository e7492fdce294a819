#include "replica/runtime/history/past.h"

#include <assert.h>
#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/os/process_memory.h"
#include "replica/runtime/history/audit_keep.h"
#include "replica/runtime/history/audit_trail.h"
#include "replica/runtime/history/past_scratch.h"
#include "replica/runtime/loop/clocks.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"
#include "replica/state/load/excerpt.h"
#include "replica/state/load/loader.h"
#include "replica/state/zk_origin.h"

enum {
    SLICE_BYTES = 256 * 1024,
    NAME_BYTES = 320,      /* about the memory of one name while a whole snapshot is loaded */
    TRIMS_BYTES = 16 * MIB /* The memory of a larger state is returned to the system at once. */
};

/* What the worker does with a slice. */
enum phase {
    SEEKING,  /* Nothing: the loop looks for the snapshot to begin with, and tries one for each slice. */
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
    uint64_t losses;    /* store_history_losses at the beginning */
    atomic_bool closed; /* It is freed when the worker is done. */
    bool working;       /* The worker owns the fields below. */
    int code;
    enum phase phase;
    struct moment until;     /* The zxid is never 0. */
    struct moment start;     /* The snapshot must not be later than this. An `ns` of 0 accepts any time. */
    struct audit_page *page; /* NULL unless the query is a QUERY_AUDIT */
    struct moment since;     /* The page has the entries after since.zxid, from the stamp since.ns on. */
    uint64_t too_new;        /* the last snapshot that was skipped for its stamp; 0: none */
    bool is_cut;             /* The history does not reach back to `since`. */
    struct buffer trail;     /* an image for the time before the history; empty if the history has its whole span */
    uint32_t gathered;       /* entries */
    struct changes changes;
    struct scratch *scratch;
    struct excerpt *excerpt;        /* NULL if the whole state is being built, or after building */
    struct snapshot_loader *loader; /* the loader, if a whole state is built */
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

/* The history begins later than the query, so the earlier changes can only come from the trail. */
static void begin_cut_page(struct past *past)
{
    const struct state *oldest = excerpt_state(past->excerpt);
    audit_page_end(past->page)->oldest = excerpt_zxid(past->excerpt);
    audit_page_end(past->page)->oldest_ns = state_date_ns(oldest);
    if (past->trail.len > 0)
        audit_trail_recall(past->page, (struct bytes){past->trail.at, past->trail.len}, past->since, oldest);
}

static int load_slice(struct past *past)
{
    crash_report_set_snapshot(true);
    const int code =
        past->excerpt ? excerpt_load(past->excerpt, (struct bytes){past->slice, past->slice_len}) : load_whole(past);
    crash_report_set_snapshot(false);
    if (past->slice_len > 0 || code != ERR_OK)
        return code;
    past->phase = APPLYING;
    if (past->is_cut)
        begin_cut_page(past);
    return ERR_OK;
}

static int gather_entry(struct past *past, const struct entry *entry, size_t len)
{
    const struct audit_budget budget = {LIMIT_AUDIT_PAGE_BYTES, UINT64_MAX};
    const struct state *state = excerpt_state(past->excerpt);
    struct result result;
    audit_page_before(past->page, state, entry);
    const int code = excerpt_replay(past->excerpt, entry, len, &result, &past->changes);
    if (code != ERR_OK)
        return code;
    audit_page_after(past->page, state, entry, &result, &past->changes, budget);
    if (++past->gathered == LIMIT_AUDIT_PAGE_ENTRIES)
        audit_page_stop(past->page);
    return excerpt_error(past->excerpt);
}

static int replay_entry(struct past *past, const struct entry *entry, size_t len)
{
    struct result result;
    if (past->page && entry->zxid > past->since.zxid && entry->stamp_ns >= past->since.ns)
        return gather_entry(past, entry, len);
    if (past->excerpt)
        return excerpt_apply(past->excerpt, entry, len);
    state_apply(past->state, entry, &result, NULL);
    return memory_of(past->state) > past->max_memory ? ERR_TOO_BIG : ERR_OK;
}

static const struct state *state_reached(const struct past *past)
{
    return past->excerpt ? excerpt_state(past->excerpt) : past->state;
}

static uint64_t zxid_reached(const struct past *past)
{
    return state_zxid(state_reached(past));
}

static void free_excerpt(struct past *past)
{
    excerpt_free(past->excerpt);
    past_scratch_free(past->scratch);
    past->excerpt = NULL;
    past->scratch = NULL;
}

static int end_page(struct past *past)
{
    struct audit_end *end = audit_page_end(past->page);
    if (past->gathered == 0) {
        end->zxid = zxid_reached(past);
        end->skip = 0;
    }
    end->newest = past->until.zxid;
    past->phase = BUILT;
    free_excerpt(past);
    return ERR_OK;
}

static int end_entries(struct past *past)
{
    if (past->page)
        return end_page(past);
    if (past->until.ns != 0 && state_is_pending(state_reached(past)))
        return ERR_TOO_EARLY; /* A state from ZooKeeper has no stamp, so it seems older than any time. */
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
        if (code == ERR_OK && past->page && audit_page_is_full(past->page))
            return end_entries(past);
    }
    return code;
}

static void work_on_slice(uv_work_t *request)
{
    struct past *past = request->data;
    if (past->phase != SEEKING)
        past->code = past->phase == LOADING ? load_slice(past) : apply_slice(past);
}

/* Each worker has a malloc arena of its own, which would keep the freed memory without malloc_trim. */
static void work_on_freeing(uv_work_t *request)
{
    struct past *past = request->data;
    const bool trims = past->code == ERR_TOO_BIG || past->page ||
                       past->loaded + (past->state ? memory_of(past->state) : 0) > TRIMS_BYTES;
    free_excerpt(past);
    audit_page_free(past->page);
    buffer_free(&past->trail);
    changes_free(&past->changes);
    loader_free(past->loader);
    state_free(past->state);
    arena_free(past->arena);
    free(past->slice);
    if (trims)
        malloc_trim(0);
}

/* --- in the loop --- */

static void add_entry(struct past *past, struct bytes entry)
{
    memcpy(past->slice + past->slice_len, &entry.len, sizeof entry.len);
    memcpy(past->slice + past->slice_len + sizeof entry.len, entry.at, entry.len);
    past->slice_len += sizeof entry.len + entry.len;
}

/* While the disk stalls, the newest applied entries are only in memory. */
static void read_unsynced(struct past *past)
{
    const struct recent *recent = &past->replica->recent;
    log_reader_close(past->log);
    past->log = NULL;
    for (size_t i = recent_after(recent, zxid_reached(past));
         i < recent->count && recent_at(recent, i)->zxid <= past->until.zxid && past->slice_len < SLICE_BYTES; i++)
        add_entry(past, recent_at(recent, i)->bytes);
}

/* Reads up to SLICE_BYTES of entries, or one entry that is larger. */
static int read_entries(struct past *past)
{
    uint64_t zxid = 0;
    struct bytes entry;
    int code = ERR_OK;
    past->slice_len = 0;
    if (zxid_reached(past) >= store_durable_zxid(past->replica->store)) {
        read_unsynced(past);
        return ERR_OK;
    }
    if (!past->log)
        code = log_reader_open(past->replica->store, zxid_reached(past), &past->log);
    while (code == ERR_OK && past->slice_len < SLICE_BYTES) {
        code = log_reader_next(past->log, &zxid, &entry);
        if (code != ERR_OK || zxid == 0 || zxid > past->until.zxid)
            break;
        add_entry(past, entry);
    }
    if (code == ERR_NO_NODE)
        return past->page ? ERR_BUSY : ERR_TOO_EARLY;
    return code;
}

static void close_readers(struct past *past)
{
    snapshot_reader_close(past->snapshot);
    log_reader_close(past->log);
    past->snapshot = NULL;
    past->log = NULL;
}

/* If no snapshot is old enough for a page, the page begins at the oldest snapshot. This function tries all snapshots to
 * find that one. */
static int seek_oldest(struct past *past)
{
    if (past->is_cut)
        return ERR_BUSY; /* It has just been purged. */
    if (past->too_new) {
        past->start = (struct moment){.zxid = past->too_new};
        past->is_cut = true;
    } else if (past->start.zxid < past->until.zxid) {
        past->start = (struct moment){.zxid = past->until.zxid, .ns = 1};
    } else {
        return ERR_TOO_EARLY;
    }
    return ERR_OK;
}

/*
 * Opens the newest snapshot that is not after past->start.zxid, and reads its first slice. The slice is empty if the
 * log has everything from the start instead. If the snapshot's time is too late, the next call tries the one before it.
 */
static int seek_snapshot(struct past *past)
{
    const uint64_t before = past->start.zxid + 1;
    int64_t stamp_ns = 0;
    close_readers(past);
    past->phase = SEEKING;
    past->slice_len = 0;
    int code = snapshot_reader_open(past->replica->store, before, &past->snapshot);
    if (code == ERR_CORRUPT && !store_has_bad_snapshot(past->replica->store, before))
        return past->page ? seek_oldest(past) : ERR_TOO_EARLY; /* No snapshot is old enough, and the log was cut. */
    if (code == ERR_NO_NODE) {
        past->phase = LOADING;
        return ERR_OK;
    }
    if (code == ERR_OK)
        code = snapshot_reader_next(past->snapshot, past->slice, SLICE_BYTES, &past->slice_len);
    if (code != ERR_OK)
        return code;
    if (!snapshot_stamp((struct bytes){past->slice, past->slice_len}, &stamp_ns))
        return ERR_CORRUPT;
    if (past->start.ns == 0 || stamp_ns <= past->start.ns) {
        past->phase = LOADING;
        if (past->is_cut)
            audit_keep_copy(past->replica, snapshot_reader_zxid(past->snapshot), stamp_ns, &past->trail);
    } else {
        past->too_new = snapshot_reader_zxid(past->snapshot);
        past->start.zxid = past->too_new - 1;
    }
    return ERR_OK;
}

static int read_slice(struct past *past)
{
    switch (past->phase) {
    case LOADING:
        return snapshot_reader_next(past->snapshot, past->slice, SLICE_BYTES, &past->slice_len);
    case APPLYING:
        return read_entries(past);
    case AGAIN:
        past->start = past->until;
        return seek_snapshot(past);
    case SEEKING:
        return seek_snapshot(past);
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
    if (past->code == ERR_TOO_EARLY || past->code == ERR_BUSY ||
        (past->code == ERR_TOO_BIG && past->max_answer != 0 && past->max_answer < past->max_memory / 4))
        return;
    past_explain(past, past->code, text, sizeof text);
    report(REPORT_WARN, "a look into the past is refused: %s", text);
}

/* Hands the slice just read to the worker, or wakes the loop if the state is complete or has failed. */
static void go_on(struct past *past)
{
    if (past->code == ERR_CORRUPT && past->excerpt && store_history_losses(past->replica->store) != past->losses)
        past->code = ERR_BUSY; /* The damaged snapshot is out of the history now, so the next try does without it. */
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

static struct past *new_past(struct replica *replica, const struct query *query)
{
    struct past *past = mem_new(sizeof *past);
    past->replica = replica;
    past->path = (struct bytes){mem_copy(query->at.path.at, query->at.path.len), query->at.path.len};
    past->max_memory = memory_to_spare();
    past->max_answer = query->max_bytes;
    past->slice = mem_alloc(SLICE_BYTES + sizeof(size_t) + LIMIT_ENTRY_BYTES);
    past->arena = arena_new();
    if (query->kind != QUERY_STATE) {
        past->scratch = past_scratch_new(replica->history.data_directory, &past->closed);
        past->excerpt = excerpt_new(
            &(struct excerpt_options){.path = query->at.path,
                                      .depth = query->depth,
                                      .max_answer = query->max_bytes,
                                      .max_memory = past->max_memory,
                                      .spare_content = query->kind == QUERY_PAST ? PAST_SPARE_CONTENT_BYTES : 0,
                                      .sweep_bytes = PAST_SWEEP_BYTES,
                                      .scratch = past->scratch});
    }
    return past;
}

static void start_past(struct past *past)
{
    past->replica->history.has_past = true;
    past->losses = store_history_losses(past->replica->store);
    past->code = past->max_memory == 0 ? ERR_TOO_BIG : seek_snapshot(past);
    go_on(past);
}

int past_open(struct replica *replica, const struct query *query, struct past **opened)
{
    const uint64_t applied = pipeline_applied(replica);
    if (replica->history.has_past)
        return ERR_TOO_MANY;
    struct past *past = *opened = new_past(replica, query);
    past->until = (struct moment){query->moment.zxid, clocks_stamp_at(replica, query->moment.ns)};
    if (past->until.zxid == 0 || past->until.zxid > applied)
        past->until.zxid = applied;
    past->start = past->until;
    start_past(past);
    return ERR_OK;
}

int past_open_audit(struct replica *replica, uint64_t principal, const struct query *query, struct past **opened)
{
    if (replica->history.has_past)
        return ERR_TOO_MANY;
    struct past *past = *opened = new_past(replica, query);
    past->page = audit_page_new(replica->state, principal, query);
    past->until = (struct moment){.zxid = pipeline_applied(replica)};
    past->since = past->start = (struct moment){.zxid = query->moment.zxid};
    if (query->moment.zxid == 0 && query->moment.ns != 0) {
        past->since.ns = clocks_stamp_at(replica, query->moment.ns);
        past->start = (struct moment){past->until.zxid, past->since.ns > 1 ? past->since.ns - 1 : 1};
    }
    start_past(past);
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
                 store_earliest_zxid(past->replica->store));
    else if (code == ERR_TOO_BIG)
        snprintf(text, text_len,
                 "too much to be shown at once: the replica can spare %" PRIu64
                 " MiB of memory for the past; try a subdirectory",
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

struct audit_page *past_page(struct past *past)
{
    return past->page;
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
