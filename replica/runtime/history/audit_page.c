#include "replica/runtime/history/audit_page.h"

#include "proto/base/memory.h"
#include "replica/runtime/history/audit_internal.h"
#include "replica/state/apply/changes.h"

struct audit_page *audit_page_new(const struct state *now, uint64_t principal, const struct query *query)
{
    const struct bytes path = query->at.path;
    struct audit_page *page = mem_new(sizeof *page);
    page->principal = principal;
    page->reach = audit_reach_of(now, principal);
    page->path = (struct bytes){mem_copy(path.at, path.len), path.len};
    page->path_depth = path.len > 0;
    for (size_t i = 0; i < path.len; i++)
        page->path_depth += ((const char *)path.at)[i] == '/';
    page->depth = query->depth;
    page->begin = page->end = (struct audit_end){.zxid = query->moment.zxid, .skip = query->skip};
    return page;
}

void audit_page_free(struct audit_page *page)
{
    if (!page)
        return;
    free((void *)(uintptr_t)page->path.at);
    buffer_free(&page->origin.ids);
    audit_tree_free(&page->tree);
    audit_name_free(&page->names[0]);
    audit_name_free(&page->names[1]);
    buffer_free(&page->candidates);
    buffer_free(&page->items);
    free(page->gaps);
    free(page);
}

void audit_page_stop(struct audit_page *page)
{
    page->is_full = true;
}

bool audit_page_is_full(const struct audit_page *page)
{
    return page->is_full;
}

bool audit_page_is_empty(const struct audit_page *page)
{
    return page->candidates.len == 0 && page->items.len == 0;
}

struct audit_end *audit_page_end(struct audit_page *page)
{
    return &page->end;
}

bool audit_page_continues(const struct audit_page *page, const struct query *query)
{
    return bytes_equal(page->path, query->at.path) && page->depth == query->depth && query->moment.ns == 0 &&
           page->begin.zxid == query->moment.zxid && page->begin.skip == query->skip;
}

/* --- gathering --- */

/* Returns the event of the change at `index`, or 0 if the change is invisible or is part of a neighbouring change. */
static enum audit_event event_at(const struct changes *changes, size_t index)
{
    const struct change *change = &changes->list[index];
    const struct change *previous = index > 0 ? change - 1 : NULL,
                        *next = index + 1 < changes->count ? change + 1 : NULL;
    if (!change_is_of_tree(change) || change->kind == CHANGE_CLOSE_WRITE || change->unborn || change->reshaped)
        return 0;
    if (change->kind == CHANGE_CREATE)
        return change->linked ? AUDIT_LINKED : AUDIT_CREATED;
    if (change->kind == CHANGE_RENAME)
        return AUDIT_RENAMED;
    if (change->kind == CHANGE_DELETE)
        return change->replaced && next && next->kind == CHANGE_RENAME && !next->unborn ? 0 : AUDIT_DELETED;
    if (previous && previous->id == change->id && !previous->unborn && !previous->reshaped &&
        (previous->kind == change->kind || (previous->kind == CHANGE_CREATE && !previous->linked)))
        return 0;
    return change->kind == CHANGE_DATA ? AUDIT_CHANGED : AUDIT_ATTRIBUTES;
}

bool audit_page_matches(const struct audit_page *page, uint32_t depth, uint32_t known, bool affects_subtree)
{
    return (known == page->path_depth && depth - known <= page->depth) || (affects_subtree && known == depth);
}

bool audit_page_asks_for_everything(const struct audit_page *page)
{
    return page->path.len == 0 && page->depth == QUERY_ALL_BELOW;
}

/* Matches one of page->names with the query, and makes the first check of rights. The rename of a directory also
 * changes the paths below it. */
static struct audit_side match_name(struct audit_page *page, size_t which, bool moves_subtree)
{
    const struct audit_name *name = &page->names[which];
    struct audit_side side = audit_side_of(page, page->tree.state, name);
    page->steps += name->way_count;
    side.matches = audit_page_matches(page, name->depth, side.known, moves_subtree);
    return side;
}

static bool side_is_wanted(const struct audit_side *side)
{
    return side->matches && audit_side_is_visible(side);
}

/* Data and attributes belong to all names of a file. This looks for one that the query wants, within the budget. */
static void try_hard_links(struct audit_page *page, struct audit_candidate *candidate, uint64_t max_steps)
{
    const struct node *name = state_node(page->tree.state, candidate->id);
    if (!name || !node_next_name(name))
        return;
    for (; name && !side_is_wanted(&candidate->sides[0]) && !page->is_full; name = node_next_name(name)) {
        audit_name_of_node(&page->names[0], page->tree.state, name);
        candidate->sides[0] = match_name(page, 0, false);
        page->is_full = page->steps > max_steps;
    }
}

void audit_gather_change(struct audit_page *page, const struct entry *entry, size_t index, uint64_t max_steps)
{
    const struct change *change = &page->tree.changes->list[index];
    const enum audit_event event = event_at(page->tree.changes, index);
    if (!event)
        return;
    const uint64_t directory = change->node_kind == KIND_DIRECTORY ? change->id : 0;
    const bool has_to = event == AUDIT_RENAMED || event == AUDIT_LINKED, moves_subtree = directory && has_to;
    struct audit_candidate candidate = {.id = change->id};
    audit_name_set(&page->names[0], &page->tree, index,
                   (struct audit_place){directory, change->parent, bytes_of_text(change->name)});
    candidate.sides[0] = match_name(page, 0, moves_subtree);
    if (has_to) {
        audit_name_set(&page->names[1], &page->tree, index,
                       (struct audit_place){directory, change->to_parent, bytes_of_text(change->to_name)});
        candidate.sides[1] = match_name(page, 1, moves_subtree);
    } else if (event == AUDIT_CHANGED || event == AUDIT_ATTRIBUTES) {
        try_hard_links(page, &candidate, max_steps);
    }
    if (page->is_full || (!side_is_wanted(&candidate.sides[0]) && !side_is_wanted(&candidate.sides[1])))
        return;
    struct audit_change found = audit_origin_change(&page->origin, page->tree.state, entry);
    found.event = event;
    found.kind = change->node_kind;
    found.exchange = change->exchange;
    found.path = (struct bytes){page->names[0].path.at, page->names[0].path.len};
    if (has_to)
        found.to = (struct bytes){page->names[1].path.at, page->names[1].path.len};
    audit_add(page, &candidate, &found);
}

void audit_page_before(struct audit_page *page, const struct state *state, const struct entry *entry)
{
    if (page->is_full)
        return;
    if (page->end.zxid != state_zxid(state)) { /* The query has named a time, or a point before the history. */
        page->end.zxid = state_zxid(state);
        page->end.skip = 0;
    }
    audit_origin_note(&page->origin, state, entry);
}

static bool exceeds(const struct audit_page *page, struct audit_budget budget)
{
    return page->is_full || page->candidates.len + page->items.len > budget.bytes || page->steps > budget.steps;
}

void audit_page_after(struct audit_page *page, const struct state *state, const struct entry *entry,
                      const struct result *result, const struct changes *changes, struct audit_budget budget)
{
    page->steps = 0;
    page->is_full = exceeds(page, budget);
    if (page->is_full)
        return;
    if (!result->none && result->code == ERR_OK)
        audit_add_ensemble_change(page, state, entry);
    audit_tree_set(&page->tree, state, changes);
    for (; page->end.skip < changes->count; page->end.skip++) {
        page->is_full = exceeds(page, budget);
        if (!page->is_full)
            audit_gather_change(page, entry, page->end.skip, budget.steps);
        if (page->is_full)
            return;
    }
    page->end.zxid = entry->zxid;
    page->end.skip = 0;
}

/* --- reading --- */

/* Removes the first `len` bytes. A buffer that is empty then gives its memory back. */
static void drop_front(struct buffer *buffer, size_t len)
{
    buffer->len -= len;
    if (buffer->len == 0)
        buffer_free(buffer);
    else
        memmove(buffer->at, buffer->at + len, buffer->len);
}

int audit_page_read(struct audit_page *page, const struct state *now, void *to, size_t cap, size_t *len, bool *last)
{
    *len = 0;
    *last = false;
    if (audit_reach_of(now, page->principal) != page->reach)
        return ERR_BUSY;
    if (!page->end_at && page->sent == page->items.len) {
        page->sent = page->items.len = 0;
        if (page->checked < page->candidates.len)
            audit_check_some(page, now);
    }
    if (!page->end_at && page->checked == page->candidates.len) {
        encode_audit_item(&(struct audit_item){.is_end = true, .end = page->end}, &page->items);
        page->end_at = page->items.len;
        page->begin = page->end;
        page->checked = 0;
        buffer_free(&page->candidates);
    }
    const size_t left = (page->end_at ? page->end_at : page->items.len) - page->sent;
    *len = left < cap ? left : cap;
    if (*len > 0)
        memcpy(to, page->items.at + page->sent, *len);
    page->sent += *len;
    *last = page->end_at && page->sent == page->end_at;
    if (*last) { /* Later entries may have added items meanwhile, which belong to the next answer. */
        drop_front(&page->items, page->end_at);
        page->sent = page->end_at = 0;
    }
    return ERR_OK;
}
