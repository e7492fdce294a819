/*
 * subscriptions.c - turns each entry into steps for the mounts that subscribe to what it changed. See subscriptions.h.
 * subscriptions_table.c tracks the subscriptions, and subscriptions_list.c writes the listings.
 */
#include "replica/view/subscriptions_internal.h"

#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/principal.h"

/* --- the holders that an entry concerns --- */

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

struct side {
    bool before, after;
};

static void tell_holders(struct holds *holds, uint64_t id, enum hold_kind least, struct side side)
{
    const struct held *held = held_find(holds, id);
    struct hold *hold;
    if (!held)
        return;
    DL_FOREACH(held->list, hold)
    {
        if (hold->kind < least || hold->holder->must_restart)
            continue;
        struct told *told = add_told(holds, hold->holder);
        told->before |= side.before;
        told->all |= side.before && hold->kind == HOLD_ALL;
        told->after |= side.after;
    }
}

/* Adds the holders with HOLD_ALL on a directory or an ancestor. For the side before the entry it follows the old
 * parents, since the same entry may have moved or removed the directories. */
static void tell_those_above(struct holds *holds, const struct state *state, uint64_t id, struct side side)
{
    while (holds->all && id) {
        const struct node *node = state_node(state, id);
        const struct touched *touched = node && side.after ? NULL : touches_find(&holds->touches, id);
        tell_holders(holds, id, HOLD_ALL, side);
        id = touched && touched->was && (side.before || !node) ? touched->from : node ? node_parent_id(node) : 0;
    }
}

static void tell_directory(struct holds *holds, const struct state *state, uint64_t id, struct side side)
{
    tell_holders(holds, id, HOLD_NAMES, side);
    tell_those_above(holds, state, id, side);
}

static void tell_session(struct holds *holds, uint64_t session)
{
    struct holder *holder;
    HASH_FIND(hh, holds->by_session, &session, sizeof session, holder);
    if (session && holder && !holder->must_restart)
        add_told(holds, holder);
}

static void find_audience(struct holds *holds, const struct state *state, const struct touched *touched)
{
    bool only_names = !touched->itself && !touched->placed && touched->was && touched->is;
    struct side own = {touched->was, touched->is};
    tell_holders(holds, touched->id, only_names ? HOLD_NAMES : HOLD_NODE, own);
    if (only_names) {
        tell_those_above(holds, state, touched->id, own);
        return;
    }
    if (touched->was)
        tell_directory(holds, state, touched->from, (struct side){.before = true});
    if (touched->is)
        tell_directory(holds, state, touched->to, (struct side){.after = true});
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
        tell_those_above(holds, state, touched->from, (struct side){.before = true});
        for (size_t j = 0; j < holds->told_count; j++) {
            struct holder *holder = holds->told[j].holder;
            if (!holder_covers(holds, state, holder, node) && !holder_may_not_read(holder, state, node))
                hold_add(holds, holder, touched->id, HOLD_ALL);
        }
    }
}

/* The tree before the current entry. */
struct tree_before {
    const struct state *state;
    const struct touches *touches;
};

static bool find_directory_then(const void *arg, uint64_t id, struct directory_place *place)
{
    const struct tree_before *tree = arg;
    const struct touched *touched = tree->touches ? touches_find(tree->touches, id) : NULL;
    if (touched)
        *place = touched->place;
    return touched ? place->id != 0 : find_present_directory(tree->state, id, place);
}

static void restart(struct holder *holder)
{
    holder->must_restart = true;
    if (holder->wake)
        holder->wake(holder->arg);
}

/* Finds the limited holders that must start over. One that has only the directory's new parent counts too, because the
 * directory may bring a grant along. */
static void find_upset(struct holds *holds, const struct state *state, const struct moments *moments)
{
    for (size_t i = 0; holds->limited && i < holds->touches.count; i++) {
        const struct touched *touched = &holds->touches.list[i];
        if (!changes_reach(touched))
            continue;
        holds->told_count = 0;
        begin_span(holds);
        find_audience(holds, state, touched);
        if (touched->is && touched->from != touched->to)
            for (const struct node *up = state_node(state, touched->to); up; up = node_parent(state, up))
                tell_holders(holds, node_own_id(up), HOLD_NODE, (struct side){0});
        for (size_t j = 0; j < holds->told_count; j++)
            if (holder_is_upset_by(holds->told[j].holder, state, moments, touched))
                restart(holds->told[j].holder);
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

/* A file that replaces one whose content a mount uses comes with its content. Otherwise an open could lose the race
 * with each new version, because the content of a replaced file cannot be fetched any more. */
static void pass_on_use(struct holds *holds, const struct changes *changes)
{
    for (size_t i = 0; i + 1 < changes->count; i++) {
        const struct change *change = &changes->list[i];
        const struct touched *next = change->replaced ? touches_find(&holds->touches, change[1].id) : NULL;
        const struct span *span = next ? &holds->spans[next - holds->touches.list] : NULL;
        for (size_t j = 0; span && j < span->count; j++) {
            struct told *told = &holds->told[span->from + j];
            told->needs_content |= holder_uses_content(told->holder, change->id);
        }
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

/* Queues a listing of a moved directory's subtree if the holder may lack it, or its content. A listing under way may
 * not have reached the old place yet, and may already have passed the new one. */
static void tell_moved_tree(struct holds *holds, const struct state *state, const struct told *told,
                            const struct touched *touched, bool covered)
{
    struct holder *holder = told->holder;
    const bool comes_to_keep = holder_keeps(holds, state, holder, state_node(state, touched->to)) &&
                               !holder_keeps(holds, state, holder, state_node(state, touched->from));
    const bool may_lack = holder->jobs || (holder_is_user(holder, state) && touched->from != touched->to);
    if (comes_to_keep || (told->all ? may_lack : covered))
        holder_add_job(holder, &(struct job){.kind = HOLD_ALL, .id = touched->id}, false);
}

static void write_record(struct holds *holds, const struct state *state, const struct told *told,
                         const struct touched *touched)
{
    const struct node *node = state_entry(state, touched->id);
    struct holder *holder = told->holder;
    if (!node_has_names(node) && !node_is_further(node))
        holder_write_file(holds, holder, state, node, &(struct file_news){touched, told});
    else if (holder_may_not_read(holder, state, node))
        holder_write_whole(holds, holder, state, node);
    else if (!node_is_further(node) && acl_is_masked(state, holder->principal, node))
        view_write_file(holder_step(holds, holder), node, &(struct view_form){.masked = true});
    else if (node_is_further(node) || !holder_had_data(holder, state, told))
        holder_write_shared(holds, holder, node, VIEW_WHOLE, touched);
    else
        holder_write_shared(holds, holder, node, touched->written ? VIEW_PATCHED : VIEW_KEPT, touched);
}

/* Returns where the holder's view has a touched node after the entry. */
static enum sight sight_of(const struct state *state, const struct told *told, const struct touched *touched)
{
    const struct node *node = state_entry(state, touched->id);
    const enum sight sight =
        holder_sight(told->holder, state, node, told->holder->limited && hold_find(told->holder, touched->id));
    const bool is_new = !told->before && !holder_has_file(told->holder, touched->id);
    return sight == SIGHT_SHELF && is_new ? SIGHT_NONE : sight;
}

static void write_arrival(struct holds *holds, const struct state *state, const struct told *told,
                          const struct touched *touched, uint64_t session)
{
    const struct node *node = state_entry(state, touched->id), *parent = node_parent(state, node);
    struct holder *holder = told->holder;
    const bool further = node_is_further(node), arrives = touched->placed || !touched->was;
    const enum sight sight = sight_of(state, told, touched);
    if ((!told->after && (!told->before || further)) || sight == SIGHT_NONE)
        return;
    bool covered = arrives && node_has_names(node) && holder_covers(holds, state, holder, node);
    if ((!told->after && !HOLDS_BUG(MOVED_AWAY)) || sight == SIGHT_SHELF) /* it moved to where nothing is held */
        hold_add(holds, holder, touched->id, HOLD_NODE);
    else if (node_next_name(node) && !further)
        holder_keep_named(holds, holder, state, node);
    if (sight == SIGHT_PLACE && (arrives || holder->limited) && hold_find(holder, touched->id))
        holder_make_known(holds, holder, state, parent);
    else if (sight == SIGHT_PLACE && arrives && touched->was && holder->jobs &&
             holder_covers(holds, state, holder, parent))
        /* The listing may not have got there yet. The view would then drop the znode and its listed names. */
        holder_write_way(holds, holder, state, parent);
    if (further)
        holder_write_target(holds, holder, state, node);
    write_record(holds, state, told, touched);
    if (!told->before && touched->was)
        view_write_locks(holder_step(holds, holder), state, touched->znode);
    if (arrives && node_has_names(node) && touched->was)
        tell_moved_tree(holds, state, told, touched, covered);
    else if (node_has_names(node) && !touched->was)
        tell_new_names(holds, holder, node, covered, session && holder->session == session);
}

/* Corrects `after` and `before` if they come from a HOLD_ALL whose user is not allowed to reach the node. */
static void check_reach(const struct holds *holds, const struct state *state, struct told *told,
                        const struct touched *touched)
{
    const struct holder *holder = told->holder;
    if (!holds->all || !touched->to || !holder_is_user(holder, state) || hold_find(holder, touched->id) ||
        holder_told_below(holds, state, holder, state_node(state, touched->to)))
        return;
    told->after = false;
    told->before &= touched->placed;
}

/* A tree that comes under a HOLD_ALL is listed later, and the same entry may put a file somewhere into it. An empty job
 * marks that listing as under way already, so the file's record comes with the directories above it. */
static void expect_listings(struct holds *holds, const struct state *state)
{
    for (size_t i = 0; holds->all && i < holds->touches.count; i++) {
        const struct touched *touched = &holds->touches.list[i];
        const struct node *node =
            touched->was && touched->is && touched->placed ? state_entry(state, touched->id) : NULL;
        for (size_t j = 0; node && node_has_names(node) && j < holds->spans[i].count; j++) {
            const struct told *told = &holds->told[holds->spans[i].from + j];
            if (!told->all && !told->holder->jobs && holder_covers(holds, state, told->holder, node))
                holder_add_job(told->holder, &(struct job){0}, false);
        }
    }
}

static void write_arrivals(struct holds *holds, const struct state *state, uint64_t session)
{
    expect_listings(holds, state);
    holds->ordered = 0;
    for (size_t i = 0; i < holds->touches.count; i++)
        put_in_order(holds, &holds->touches.list[i]);
    for (size_t i = 0; i < holds->ordered; i++) {
        const size_t index = holds->order[i];
        const struct touched *touched = &holds->touches.list[index];
        holds->record_of = NULL;
        for (size_t j = 0; touched->is && j < holds->spans[index].count; j++) {
            struct told told = holds->told[holds->spans[index].from + j];
            /* A mount that creates or writes a file has it open. */
            told.needs_content |= (!touched->was || touched->written) && session && told.holder->session == session;
            check_reach(holds, state, &told, touched);
            write_arrival(holds, state, &told, touched, session);
        }
    }
}

/*
 * Removes from limited views the nodes that their principals may no longer see. This follows the arrivals, since the
 * same entry may have moved a node out of a directory that it hides.
 */
static void write_hidden(struct holds *holds, const struct state *state, const struct moments *moments)
{
    for (size_t i = 0; holds->limited && i < holds->touches.count; i++) {
        const struct touched *touched = &holds->touches.list[i];
        for (size_t j = 0; touched->was && touched->is && j < holds->spans[i].count; j++) {
            const struct told *told = &holds->told[holds->spans[i].from + j];
            const bool had = told->before && (touched->placed || hold_find(told->holder, touched->id));
            if (told->holder->limited && had && sight_of(state, told, touched) == SIGHT_NONE)
                holder_hide(holds, told->holder, state, moments, state_entry(state, touched->id), told->all);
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
        for (size_t j = 0; !touched->is && j < holds->spans[i].count; j++)
            holder_forget_file(holds->told[holds->spans[i].from + j].holder, touched->id);
    }
}

/* --- locks, changes, results --- */

/* Finds the holders that see a znode. A znode that is seen through another of its names has its own hold. */
static struct span find_watchers(struct holds *holds, const struct state *state, uint64_t id, uint64_t session)
{
    struct span span = begin_span(holds);
    const struct node *node = state_node(state, id);
    tell_holders(holds, id, HOLD_NODE, (struct side){0});
    if (node)
        tell_directory(holds, state, node_parent_id(node), (struct side){0});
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
            if (!node || lock->session == holder->session || !holder_may_not_read(holder, state, node))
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

/* A transaction may create a name and remove it again. The touched node then does not say where that name was. */
static void add_passed(struct holds *holds, const struct state *state, const struct change *change)
{
    const uint64_t directories[] = {change->parent, change->kind == CHANGE_RENAME ? change->to_parent : 0};
    for (size_t i = 0; i < 2; i++) {
        tell_directory(holds, state, directories[i], (struct side){.before = true});
        tell_those_above(holds, state, directories[i], (struct side){.after = true});
    }
}

/* Finds the holders that are concerned by any of `count` related changes. `alone` says that the entry has no others. */
static struct span find_change_audience(struct holds *holds, const struct state *state, const struct change *change,
                                        size_t count, bool alone)
{
    if (change->kind == CHANGE_LOCK)
        return find_watchers(holds, state, change->id, change->lock_session);
    struct span span = begin_span(holds);
    if (change->kind == CHANGE_SESSION_CLOSE) { /* Holders that saw its znodes deleted get it too. */
        tell_session(holds, change->id);
        for (size_t i = 0; i < holds->stepping_count; i++)
            add_told(holds, holds->stepping[i]);
    }
    for (size_t i = 0; i < count && change_is_of_tree(change); i++) {
        add_span(holds, touches_find(&holds->touches, change[i].id));
        add_span(holds, touches_find(&holds->touches, change[i].name_id));
        if (!alone)
            add_passed(holds, state, &change[i]);
    }
    span.count = holds->told_count - span.from;
    return span;
}

/* Appends the changes from `index` on, as a limited holder may see them. */
static void write_shown(struct holds *holds, struct holder *holder, const struct state *state,
                        const struct moments *moments, const struct changes *changes, size_t index)
{
    changes_clear(&holds->shown);
    holder_show_change(holder, state, moments, changes, index, &holds->shown);
    for (size_t i = 0; i < holds->shown.count; i++)
        view_write_change(holder_step(holds, holder), &holds->shown.list[i]);
    holder_reveal(holds, holder, state);
}

static void write_changes(struct holds *holds, const struct state *state, const struct moments *moments,
                          const struct changes *changes)
{
    for (size_t i = 0, count; i < changes->count; i += count) {
        const struct change *change = &changes->list[i];
        count = changes_together(changes, i);
        const struct span span = find_change_audience(holds, state, change, count, count == changes->count);
        holds->record.len = 0;
        if (span.count && change->kind == CHANGE_SESSION_CLOSE)
            view_write_id(&holds->record, VIEW_ENDED, change->id);
        for (size_t j = 0; span.count && j < count; j++)
            view_write_change(&holds->record, &change[j]);
        for (size_t j = 0; j < span.count; j++) {
            struct holder *holder = holds->told[span.from + j].holder;
            if (holder->limited && change_is_of_tree(change))
                write_shown(holds, holder, state, moments, changes, i);
            else
                view_append(holder_step(holds, holder), (struct bytes){holds->record.at, holds->record.len});
        }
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
    if (!entry->session || !holder || holder->must_restart || result->none ||
        !state_session(state, entry->session, &info))
        return;
    view_write_result(holder_step(holds, holder), entry->number, result, holder->version);
    if (result->code == ERR_OK && result->id)
        write_room(holds, holder, state, result->id);
}

static void write_steps(struct holds *holds, const struct state *state, const struct entry *entry,
                        const struct result *result, const struct changes *changes)
{
    const struct tree_before before = {state, &holds->touches}, after = {state, NULL};
    const struct moments moments = {find_directory_then, &before, &after};
    touches_sort(&holds->touches);
    find_upset(holds, state, &moments);
    hold_moved_trees(holds, state);
    find_audiences(holds, state);
    if (holds->told_count) {
        pass_on_use(holds, changes);
        /* All nodes leave their old places first, so that their new places are free. Moved nodes leave before removed
         * ones, since a removed node may be the directory they were in. */
        write_departures(holds, VIEW_LIFT);
        write_departures(holds, VIEW_GONE);
        write_arrivals(holds, state, entry->session);
        write_hidden(holds, state, &moments);
    }
    holds_check_indirect(holds, state);
    write_locks(holds, state);
    write_changes(holds, state, &moments, changes);
    write_result(holds, state, entry, result);
    holds_end_steps(holds, state, entry->session, entry->number);
    forget_gone(holds);
}

void holds_applied(struct holds *holds, const struct state *state, const struct entry *entry,
                   const struct result *result, const struct changes *changes)
{
    if (holds->holders)
        write_steps(holds, state, entry, result, changes);
    holds_spread_room(holds, state);
    holds_remember(holds, changes);
}
