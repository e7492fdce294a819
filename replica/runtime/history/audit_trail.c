#include "replica/runtime/history/audit_trail.h"

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/runtime/history/audit_internal.h"
#include "replica/state/base/time_math.h"

/* --- recording --- */

enum { BYTES_PER_STEP = 64 }; /* Copying counts as work too, because a path can have a million bytes. */

struct audit_recorder {
    struct audit_trail *trail;
    struct audit_page *page;    /* It asks for everything, and its items are the body of the next record. */
    struct trail_record record; /* of the current entry */
    char owner[TRAIL_OWNER_BYTES];
};

static struct trail_point point_of(const struct state *state)
{
    return (struct trail_point){state_zxid(state), state_stamp_ns(state)};
}

struct audit_recorder *audit_recorder_new(struct audit_trail *trail)
{
    struct audit_recorder *recorder = mem_new(sizeof *recorder);
    recorder->trail = trail;
    recorder->page = mem_new(sizeof *recorder->page);
    *recorder->page = (struct audit_page){.reach = REACH_FULL, .depth = QUERY_ALL_BELOW};
    return recorder;
}

void audit_recorder_free(struct audit_recorder *recorder)
{
    audit_page_free(recorder->page);
    free(recorder);
}

void audit_recorder_before(struct audit_recorder *recorder, const struct state *state, const struct entry *entry)
{
    trail_resume(recorder->trail, point_of(state));
    recorder->record = (struct trail_record){.previous = state_zxid(state)};
    audit_origin_note(&recorder->page->origin, state, entry);
}

/* Any writer can make znodes expire, so expiry does not count towards the share of the replicas' other changes. */
static struct bytes name_owner(struct audit_recorder *recorder, const struct state *state, const struct entry *entry)
{
    const struct audit_origin *origin = &recorder->page->origin;
    if (audit_origin_change(&recorder->page->origin, state, entry).principal.len > 0) {
        snprintf(recorder->owner, sizeof recorder->owner, "principal %s", origin->principal);
        return bytes_of_text(recorder->owner);
    }
    if (origin->session.id != 0)
        return bytes_of_text(origin->session.client ? "ZooKeeper's clients" : "revoked principals");
    return bytes_of_text(origin->cause == CAUSE_REPLICAS ? "the replicas" : "the expiry of znodes");
}

/* Moves the page's item into the trail. Without an item, this notes a gap. */
static void record_item(struct audit_recorder *recorder, const struct state *state, const struct entry *entry)
{
    struct buffer *items = &recorder->page->items;
    if (recorder->record.owner.len == 0)
        recorder->record.owner = name_owner(recorder, state, entry);
    recorder->record.body = (struct bytes){items->at, items->len};
    trail_add(recorder->trail, &recorder->record);
    items->len = 0;
}

/* Data and attributes belong to all names of a file. Returns false if some names were left out. */
static bool append_hard_links(struct audit_page *page, const struct change *change)
{
    if (change->kind == CHANGE_CREATE || change->kind == CHANGE_RENAME || change->kind == CHANGE_DELETE)
        return true;
    const struct node *name = state_node(page->tree.state, change->id);
    if (!name || !node_next_name(name))
        return true;
    for (size_t i = 0; name && i < LIMIT_TRAIL_NAMES && page->steps <= LIMIT_TRAIL_STEPS; i++) {
        audit_name_of_node(&page->names[0], page->tree.state, name);
        page->steps += page->names[0].way_count + page->names[0].path.len / BYTES_PER_STEP;
        buffer_append(&page->items, (struct bytes){page->names[0].path.at, page->names[0].path.len});
        buffer_append(&page->items, (struct bytes){"", 1});
        name = node_next_name(name);
    }
    return name == NULL;
}

void audit_recorder_after(struct audit_recorder *recorder, const struct state *state, const struct entry *entry,
                          const struct result *result, const struct changes *changes)
{
    struct audit_page *page = recorder->page;
    bool is_complete = true;
    size_t index = 0;
    recorder->record.at = point_of(state);
    trail_advance(recorder->trail, recorder->record.at);
    if (!result->none && result->code == ERR_OK)
        audit_add_ensemble_change(page, state, entry);
    if (page->items.len > 0)
        record_item(recorder, state, entry);
    audit_tree_set(&page->tree, state, changes);
    for (page->steps = 0; index < changes->count && page->steps <= LIMIT_TRAIL_STEPS; index++) {
        audit_gather_change(page, entry, index, UINT64_MAX);
        if (page->items.len == 0)
            continue;
        page->steps += page->items.len / BYTES_PER_STEP;
        is_complete &= append_hard_links(page, &changes->list[index]);
        recorder->record.index = (uint32_t)index;
        record_item(recorder, state, entry);
    }
    if (!is_complete || index < changes->count)
        record_item(recorder, state, entry);
}

/* --- recalling --- */

struct recall {
    struct audit_page *page;
    struct moment since;
    struct trail_point begin, until; /* The trail is asked for the entries between these two. */
    int64_t date_offset_ns;          /* from a stamp to its date */
    struct arena *arena;
};

/* Removes the first component of a path without a leading '/', and returns it. */
static struct bytes take_component(struct bytes *path)
{
    const char *at = path->at, *slash = memchr(at, '/', path->len);
    const size_t len = slash ? (size_t)(slash - at) : path->len, taken = slash ? len + 1 : len;
    *path = (struct bytes){at + taken, path->len - taken};
    return (struct bytes){at, len};
}

static bool matches_path(const struct audit_page *page, struct bytes path, bool affects_subtree)
{
    if (path.len == 0)
        return false;
    struct bytes asked = page->path, rest = {(const char *)path.at + 1, path.len - 1};
    uint32_t depth = 0, known = 0;
    for (; rest.len > 0; depth++) {
        const struct bytes component = take_component(&rest);
        known += known == depth && asked.len > 0 && bytes_equal(component, take_component(&asked));
    }
    return audit_page_matches(page, depth, known, affects_subtree);
}

/* Gives the change the first of the paths that the query asks for. Returns false if there is none. */
static bool choose_hard_link(const struct audit_page *page, struct audit_change *change, struct bytes paths)
{
    while (paths.len > 0) {
        change->path = (struct bytes){paths.at, strnlen(paths.at, paths.len)};
        if (matches_path(page, change->path, false))
            return true;
        const size_t taken = (size_t)number_min(change->path.len + 1, paths.len);
        paths = (struct bytes){(const char *)paths.at + taken, paths.len - taken};
    }
    return false;
}

static bool matches_change(const struct audit_page *page, struct audit_change *change, struct bytes hard_links)
{
    switch (change->event) {
    case AUDIT_MEMBERS:
    case AUDIT_LIMITS:
        return page->reach == REACH_FULL && audit_page_asks_for_everything(page);
    case AUDIT_GRANTED:
    case AUDIT_REVOKED:
    case AUDIT_REKEYED:
        return audit_page_asks_for_everything(page) || matches_path(page, change->path, true);
    default: {
        const bool moves_subtree = change->kind == KIND_DIRECTORY && change->to.len > 0;
        return matches_path(page, change->path, moves_subtree) || matches_path(page, change->to, moves_subtree) ||
               choose_hard_link(page, change, hard_links);
    }
    }
}

static void note_missing(struct recall *recall, struct trail_point last)
{
    struct audit_end *end = &recall->page->end;
    if (last.zxid <= end->oldest)
        return;
    end->oldest = last.zxid;
    end->oldest_ns = time_plus(last.stamp_ns, recall->date_offset_ns);
}

static bool is_asked_for(const struct recall *recall, struct trail_point point)
{
    return point.zxid > recall->since.zxid && point.stamp_ns >= recall->since.ns;
}

static void recall_gap(struct recall *recall, const struct trail_record *gap)
{
    struct audit_page *page = recall->page;
    const struct trail_point last = gap->at.zxid < recall->until.zxid ? gap->at : recall->until;
    const uint64_t after = number_max(gap->previous, number_max(recall->begin.zxid, recall->since.zxid));
    if (after >= last.zxid || !is_asked_for(recall, last))
        return;
    page->gaps = mem_reserve(page->gaps, &page->gap_capacity, page->end.gap_count + 1, sizeof *page->gaps);
    page->gaps[page->end.gap_count++] =
        (struct audit_gap){gap->owner, after, last.zxid, time_plus(last.stamp_ns, recall->date_offset_ns)};
    page->end.gaps = page->gaps;
    note_missing(recall, last);
}

static void recall_change(struct recall *recall, const struct trail_record *record)
{
    struct audit_page *page = recall->page;
    struct bytes body = record->body;
    struct audit_item item;
    if (!is_asked_for(recall, record->at) || (record->previous == page->begin.zxid && record->index < page->begin.skip))
        return;
    arena_reset(recall->arena);
    if (decode_audit_item(&body, recall->arena, &item) != ERR_OK || item.is_end)
        note_missing(recall, record->at);
    else if (matches_change(page, &item.change, body))
        encode_audit_item(&item, &page->items);
}

void audit_trail_recall(struct audit_page *page, struct bytes image, struct moment since, const struct state *oldest)
{
    struct recall recall = {.page = page,
                            .since = since,
                            .until = point_of(oldest),
                            .date_offset_ns = time_minus(state_date_ns(oldest), state_stamp_ns(oldest))};
    struct trail_image reader;
    page->end.oldest = 0;
    page->end.oldest_ns = 0;
    if (page->reach == REACH_GRANTS || !trail_image_open(image, &reader)) {
        recall_gap(&recall, &(struct trail_record){.at = recall.until});
        return;
    }
    recall.begin = reader.begin;
    if (is_asked_for(&recall, recall.begin))
        note_missing(&recall, recall.begin);
    recall.arena = arena_new();
    for (struct trail_record record; trail_image_next(&reader, &record);) {
        if (record.body.len == 0)
            recall_gap(&recall, &record);
        else
            recall_change(&recall, &record);
    }
    arena_free(recall.arena);
}
