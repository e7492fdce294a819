/* holds.c - turns each entry into steps for the mounts whose holds it concerns: see holds.h. holds_table.c tracks who
 * holds what, and holds_list.c writes the listings. */
#include "replica/runtime/holds_internal.h"

#include <stdlib.h>

#include "proto/memory.h"
#include "replica/state/principal.h"

/* --- whom an entry concerns --- */

/* Adds a holder to the current span only once, however many of its holds cover the node. */
static struct told *add_told(struct holds *holds, struct holder *holder)
{
    if (holder->serial == holds->serial)
        return &holds->told[holder->told];
    holds->told = mem_reserve(holds->told, &holds->told_capacity, holds->told_count + 1, sizeof *holds->told);
    holder->serial = holds->serial;
    holder->told = holds->told_count++;
    holds->told[holder->told] = (struct told){.holder = holder};
    return &holds->told[holder->told];
}

struct sight {
    bool before, after;
};

static void tell_holders(struct holds *holds, uint64_t id, enum hold_kind least, struct sight sight)
{
    const struct held *held = held_find(holds, id);
    struct hold *hold;
    if (!held)
        return;
    DL_FOREACH(held->list, hold)
    {
        if (hold->kind < least)
            continue;
        struct told *told = add_told(holds, hold->holder);
        told->before |= sight.before;
        told->all |= sight.before && hold->kind == HOLD_ALL;
        told->after |= sight.after;
    }
}

/* Adds the holders with HOLD_ALL on a directory or an ancestor. For the sight before the entry it follows the old
 * parents, since the same entry may have moved or removed the directories. */
static void tell_those_above(struct holds *holds, const struct state *state, uint64_t id, struct sight sight)
{
    while (holds->all && id) {
        const struct node *node = state_node(state, id);
        const struct touched *touched = node && sight.after ? NULL : touches_find(&holds->touches, id);
        tell_holders(holds, id, HOLD_ALL, sight);
        id = touched && touched->was && (sight.before || !node) ? touched->from : node ? node_parent_id(node) : 0;
    }
}

static void tell_directory(struct holds *holds, const struct state *state, uint64_t id, struct sight sight)
{
    tell_holders(holds, id, HOLD_NAMES, sight);
    tell_those_above(holds, state, id, sight);
}

static void tell_session(struct holds *holds, uint64_t session)
{
    struct holder *holder;
    HASH_FIND(hh, holds->by_session, &session, sizeof session, holder);
    if (session && holder)
        add_told(holds, holder);
}

static void find_audience(struct holds *holds, const struct state *state, const struct touched *touched)
{
    bool only_names = !touched->itself && !touched->placed && touched->was && touched->is;
    struct sight own = {touched->was, touched->is};
    tell_holders(holds, touched->id, only_names ? HOLD_NAMES : HOLD_NODE, own);
    if (only_names) {
        tell_those_above(holds, state, touched->id, own);
        return;
    }
    if (touched->was)
        tell_directory(holds, state, touched->from, (struct sight){.before = true});
    if (touched->is)
        tell_directory(holds, state, touched->to, (struct sight){.after = true});
    tell_session(holds, touched->session);
}

static struct span begin_span(struct holds *holds)
{
    holds->serial++;
    return (struct span){.from = holds->told_count};
}

/* A directory that moves out of a HOLD_ALL tree gets its own HOLD_ALL from this entry on. This happens before any
 * record is written, since the same entry may change the directory's contents. */
static void hold_moved_trees(struct holds *holds, const struct state *state)
{
    for (size_t i = 0; holds->all && i < holds->touches.count; i++) {
        const struct touched *touched = &holds->touches.list[i];
        const struct node *node = touched->was && touched->is ? state_entry(state, touched->id) : NULL;
        if (!node || !node_has_names(node) || touched->from == touched->to)
            continue;
        holds->told_count = 0;
        begin_span(holds);
        tell_those_above(holds, state, touched->from, (struct sight){.before = true});
        for (size_t j = 0; j < holds->told_count; j++) {
            struct holder *holder = holds->told[j].holder;
            if (!holder_covers(holds, state, holder, node) && !holder_may_not_read(holder, state, node))
                hold_add(holds, holder, touched->id, HOLD_ALL);
        }
    }
}

static void find_audiences(struct holds *holds, const struct state *state)
{
    const struct touches *touches = &holds->touches;
    if (touches->count > holds->span_capacity) {
        holds->span_capacity = touches->count * 2;
        holds->spans = mem_grow(holds->spans, holds->span_capacity * sizeof *holds->spans);
        holds->order = mem_grow(holds->order, holds->span_capacity * sizeof *holds->order);
    }
    holds->told_count = 0;
    for (size_t i = 0; i < touches->count; i++) {
        holds->spans[i] = begin_span(holds);
        find_audience(holds, state, &touches->list[i]);
        holds->spans[i].count = holds->told_count - holds->spans[i].from;
    }
}

/* --- records of what was touched --- */

/* Writes the departures of one kind: VIEW_LIFT or VIEW_GONE. */
static void write_departures(struct holds *holds, enum view_record kind)
{
    for (size_t i = 0; i < holds->touches.count; i++) {
        const struct touched *touched = &holds->touches.list[i];
        bool leaves = touched->was && (touched->placed || !touched->is);
        for (size_t j = 0; leaves && j < holds->spans[i].count; j++) {
            const struct told *told = &holds->told[holds->spans[i].from + j];
            bool stays = touched->is && (told->after || touched->id == touched->znode);
            if (!told->before || stays != (kind == VIEW_LIFT) || (stays && HOLDS_BUG(NO_LEAVE)))
                continue;
            view_write_id(holder_step(holds, told->holder), kind, touched->id);
            holder_note_departure(told->holder, touched->id);
        }
    }
}

static void put_in_order(struct holds *holds, const struct touched *touched)
{
    struct span *span = touched ? &holds->spans[touched - holds->touches.list] : NULL;
    if (!span || span->ordered)
        return;
    span->ordered = true;
    put_in_order(holds, touches_find(&holds->touches, touched->to));
    if (touched->znode != touched->id)
        put_in_order(holds, touches_find(&holds->touches, touched->znode));
    holds->order[holds->ordered++] = (size_t)(touched - holds->touches.list);
}

/* Encodes a node's record once, and reuses it for holders that need the same content. */
static void write_shared(struct holds *holds, struct holder *holder, const struct node *node, enum view_content content,
                         const struct touched *touched)
{
    if (holds->record_of != touched || holds->record_content != content) {
        holds->record.len = 0;
        view_write_node(&holds->record, node, content, touched->before);
        holds->record_of = touched;
        holds->record_content = content;
    }
    view_append(holder_step(holds, holder), (struct bytes){holds->record.at, holds->record.len});
}

/* Marks a new directory as listed if the holder covers it or created it: a creator usually goes on working in it. Names
 * that the same entry put there were sent only to holders with HOLD_ALL above it. */
static void tell_new_names(struct holds *holds, struct holder *holder, const struct node *node, bool covered, bool own)
{
    if (!covered && (!own || node_first_child(node) || holder->count >= LIMIT_HOLDS / 2))
        return;
    if (!covered)
        hold_add(holds, holder, node_own_id(node), HOLD_NAMES);
    view_write_id(holder_step(holds, holder), VIEW_LISTED, node_own_id(node));
}

/* Queues a listing of a moved directory's subtree if the holder may lack it. A listing under way may not have reached
 * the old place yet, and may already have passed the new one. */
static void tell_moved_tree(const struct told *told, uint64_t id, bool covered)
{
    if (told->all ? told->holder->jobs != NULL : covered)
        holder_add_job(told->holder, &(struct job){.kind = HOLD_ALL, .id = id}, false);
}

static enum view_content content_for(const struct state *state, const struct told *told, const struct node *node,
                                     const struct touched *touched)
{
    bool has = told->before && (!told->holder->jobs || HOLDS_BUG(HALF_TOLD)) && !node_is_further(node) &&
               !node_next_name(node) && !holder_is_user(told->holder, state); /* from whom it may have been withheld */
    return !has ? VIEW_WHOLE : touched->written ? VIEW_PATCHED : VIEW_KEPT;
}

/* Returns whether the node is in a directory that the holder may not list, is not held, and leads to none of its
 * grants. */
static bool is_unlisted(const struct holder *holder, const struct state *state, const struct node *node)
{
    const struct node *parent = node_parent(state, node);
    uint32_t index = 0;
    return holder_is_user(holder, state) && parent && holder_may_not_read(holder, state, parent) &&
           !hold_find(holder, node_own_id(node)) &&
           !(node_has_names(node) && principal_next_grant(state, holder->principal, node, &index));
}

static void write_arrival(struct holds *holds, const struct state *state, const struct told *told,
                          const struct touched *touched, uint64_t session)
{
    const struct node *node = state_entry(state, touched->id);
    struct holder *holder = told->holder;
    bool further = node_is_further(node), arrives = touched->placed || !touched->was;
    if ((!told->after && (!told->before || further)) || is_unlisted(holder, state, node))
        return;
    bool covered = arrives && node_has_names(node) && holder_covers(holds, state, holder, node);
    if (!told->after && !HOLDS_BUG(MOVED_AWAY)) /* it moved to where nothing is held */
        hold_add(holds, holder, touched->id, HOLD_NODE);
    else if (node_next_name(node) && !further)
        holder_keep_named(holds, holder, state, node);
    if (arrives && hold_find(holder, touched->id))
        holder_make_known(holds, holder, state, node_parent(state, node));
    else if (arrives && touched->was && holder->jobs && holder_covers(holds, state, holder, node_parent(state, node)))
        /* The listing may not have got there yet. The view would then drop the znode and its listed names. */
        holder_write_way(holds, holder, state, node_parent(state, node));
    if (further && (!told->before || holder->jobs)) /* A listing may not have come to where the name was. */
        holder_write_target(holds, holder, state, node);
    if (holder_may_not_read(holder, state, node))
        holder_write_whole(holds, holder, state, node);
    else
        write_shared(holds, holder, node, content_for(state, told, node, touched), touched);
    if (!told->before && touched->was)
        view_write_locks(holder_step(holds, holder), state, touched->znode);
    if (arrives && node_has_names(node) && touched->was)
        tell_moved_tree(told, touched->id, covered);
    else if (node_has_names(node) && !touched->was)
        tell_new_names(holds, holder, node, covered, session && holder->session == session);
}

static void write_arrivals(struct holds *holds, const struct state *state, uint64_t session)
{
    holds->ordered = 0;
    for (size_t i = 0; i < holds->touches.count; i++)
        put_in_order(holds, &holds->touches.list[i]);
    for (size_t i = 0; i < holds->ordered; i++) {
        const size_t index = holds->order[i];
        const struct touched *touched = &holds->touches.list[index];
        holds->record_of = NULL;
        for (size_t j = 0; touched->is && j < holds->spans[index].count; j++) {
            const struct told told = holds->told[holds->spans[index].from + j];
            write_arrival(holds, state, &told, touched, session);
        }
    }
}

static size_t count_holds(const struct held *held)
{
    const struct hold *hold;
    size_t count;
    DL_COUNT(held->list, hold, count);
    return count;
}

static void forget_gone(struct holds *holds)
{
    for (size_t i = 0; i < holds->touches.count; i++) {
        const struct touched *touched = &holds->touches.list[i];
        struct held *held = touched->is ? NULL : held_find(holds, touched->id);
        for (size_t left = held ? count_holds(held) : 0; left > 0; left--)
            hold_remove(holds, held->list);
    }
}

/* --- locks, changes, results --- */

/* Finds the holders that see a znode. A znode that is seen through another of its names has its own hold. */
static struct span find_watchers(struct holds *holds, const struct state *state, uint64_t id, uint64_t session)
{
    struct span span = begin_span(holds);
    const struct node *node = state_node(state, id);
    tell_holders(holds, id, HOLD_NODE, (struct sight){0});
    if (node)
        tell_directory(holds, state, node_parent_id(node), (struct sight){0});
    tell_session(holds, session);
    span.count = holds->told_count - span.from;
    return span;
}

static void write_locks(struct holds *holds, const struct state *state)
{
    const struct touches *touches = &holds->touches;
    for (size_t i = 0; i < touches->lock_count; i++) {
        const struct touched_lock *lock = &touches->locks[i];
        const struct bytes record = {touches->lock_records.at + lock->at, lock->len};
        const struct span span = find_watchers(holds, state, lock->id, lock->session);
        const struct node *node = state_node(state, lock->id);
        for (size_t j = 0; j < span.count; j++) {
            struct holder *holder = holds->told[span.from + j].holder;
            if (!node || !holder_may_not_read(holder, state, node))
                view_append(holder_step(holds, holder), record);
        }
        holds->told_count = span.from;
    }
}

static void add_span(struct holds *holds, const struct touched *touched)
{
    const struct span *span = touched ? &holds->spans[touched - holds->touches.list] : NULL;
    for (size_t i = 0; span && i < span->count; i++)
        add_told(holds, holds->told[span->from + i].holder);
}

static struct span find_change_audience(struct holds *holds, const struct state *state, const struct change *change)
{
    if (change->kind == CHANGE_LOCK)
        return find_watchers(holds, state, change->id, change->lock_session);
    struct span span = begin_span(holds);
    if (change->kind == CHANGE_SESSION_CLOSE) { /* and who is told what went with it */
        tell_session(holds, change->id);
        for (size_t i = 0; i < holds->stepping_count; i++)
            add_told(holds, holds->stepping[i]);
    }
    if (change->kind != CHANGE_SESSION_CLOSE && change->kind != CHANGE_SESSION_OPEN) {
        add_span(holds, touches_find(&holds->touches, change->id));
        add_span(holds, touches_find(&holds->touches, change->name_id));
    }
    span.count = holds->told_count - span.from;
    return span;
}

static void write_changes(struct holds *holds, const struct state *state, const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const struct span span = find_change_audience(holds, state, change);
        holds->record.len = 0;
        if (span.count && change->kind == CHANGE_SESSION_CLOSE)
            view_write_id(&holds->record, VIEW_ENDED, change->id);
        if (span.count)
            view_write_change(&holds->record, change);
        for (size_t j = 0; j < span.count; j++)
            view_append(holder_step(holds, holds->told[span.from + j].holder),
                        (struct bytes){holds->record.at, holds->record.len});
        holds->told_count = span.from;
    }
}

/* Writes the current usage if a quota covers the node, so that the mount can check its next write before sending it. */
static void write_room(struct holds *holds, struct holder *holder, const struct state *state, uint64_t id)
{
    const struct node *node = state_node(state, id);
    if (node_is_under_quota(node))
        holder_write_sums(holds, holder, state, node);
}

static void write_result(struct holds *holds, const struct state *state, const struct entry *entry,
                         const struct result *result)
{
    struct session_info info;
    struct holder *holder;
    HASH_FIND(hh, holds->by_session, &entry->session, sizeof entry->session, holder);
    if (!entry->session || !holder || result->none || !state_session(state, entry->session, &info))
        return;
    view_write_result(holder_step(holds, holder), entry->number, result);
    if (result->code == ERR_OK && result->id)
        write_room(holds, holder, state, result->id);
}

/* Notes whether the entry changed who may read a directory. */
static void note_access(struct holds *holds, const struct state *state)
{
    const struct touches *touches = &holds->touches;
    holds->opened = false;
    for (size_t i = 0; i < touches->count && !holds->opened; i++) {
        const struct node *node = touches->list[i].access ? state_entry(state, touches->list[i].id) : NULL;
        holds->opened = node && node_has_names(node);
    }
}

void holds_applied(struct holds *holds, const struct state *state, const struct entry *entry,
                   const struct result *result, const struct changes *changes)
{
    if (!holds->holders)
        return;
    touches_sort(&holds->touches);
    note_access(holds, state);
    hold_moved_trees(holds, state);
    find_audiences(holds, state);
    if (holds->told_count) {
        /* All nodes leave their old places first, so that their new places are free. Moved nodes leave before removed
         * ones, since a removed node may be the directory they were in. */
        write_departures(holds, VIEW_LIFT);
        write_departures(holds, VIEW_GONE);
        write_arrivals(holds, state, entry->session);
    }
    write_locks(holds, state);
    write_changes(holds, state, changes);
    write_result(holds, state, entry, result);
    holds_end_steps(holds, state, entry->session, entry->number);
    forget_gone(holds);
    touches_clear(&holds->touches);
}
