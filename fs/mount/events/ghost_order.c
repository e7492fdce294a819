/* Chooses the record of a difference that is announced next.
 *
 * A record is announced after those it depends on: its target directories, if they are created or moved; the record
 * that leaves its new slot; and, for a directory's deletion, the records that leave the directory. The record's
 * directory waits for an older dependency. A younger one is pushed on a stack above the record. If it is on the stack
 * already, it closes a cycle, and one record of the cycle yields. */
#include <assert.h>
#include <utlist.h>

#include "fs/mount/events/ghost_diff_internal.h"
#include "proto/base/limits.h"

/* Returns a record that leaves the directory, preferably one that is not on the stack, or NULL. */
static struct record *child_leaving(struct ghost_diff *diff, const struct record *record)
{
    struct left *left = left_of(diff, record->id);
    struct record *found = NULL, *child;
    DL_FOREACH2(left ? left->records : NULL, child, next_leaving)
    {
        if (child->yields)
            continue;
        found = child;
        if (!child->on_stack)
            break;
    }
    return found;
}

struct record *ghost_order_holder(struct ghost_diff *diff, const struct record *record)
{
    struct record *other = NULL;
    if (arriving(record))
        HASH_FIND(by_slot, diff->slots, record->to, slot_size(record->to), other);
    return other == record ? NULL : other;
}

bool ghost_order_replaces(const struct record *record, const struct record *old)
{
    return !old->to && !record->was && record->kind != KIND_DIRECTORY && old->kind != KIND_DIRECTORY &&
           record->znode != old->znode;
}

/* Returns the record that replaces this one, or NULL. */
static struct record *successor(struct ghost_diff *diff, const struct record *record)
{
    struct record *other = NULL;
    if (!record->to)
        HASH_FIND(by_target, diff->targets, record->at, slot_size(record->at), other);
    return other && ghost_order_replaces(other, record) ? other : NULL;
}

/* Returns whether the kernel may believe that a directory's target lies below that directory. *older gets a record on
 * that way whose change precedes this turn. Moves through this mount can make the kernel's belief circular. */
static bool may_enclose_target(struct ghost_diff *diff, const struct record *record, struct record **older)
{
    uint64_t id = record->to->parent;
    for (unsigned depth = 0; id && id != record->id && depth < LIMIT_DEPTH; depth++) {
        struct record *up = record_find(diff, id);
        if (up && arriving(up) && agenda_is_older(up->item, diff->turn))
            *older = up;
        if (up && !up->at)
            return true;
        id = up ? up->at->parent : diff->parent_of(diff->arg, id);
    }
    return id != 0 || diff->has_lost_directory;
}

/* Returns the record of the target directory, or of an ancestor, that is not in its place yet. The target must exist,
 * and must not lie below the directory that moves into it. */
static struct record *above(struct ghost_diff *diff, const struct record *record)
{
    struct record *older = NULL;
    const bool moves_directory = record->kind == KIND_DIRECTORY && (record->at || record->was || record->returns);
    const bool needs_ancestors = moves_directory && may_enclose_target(diff, record, &older);
    if (older)
        return older;
    for (uint64_t id = record->to->parent; id;) {
        struct record *up = record_find(diff, id);
        if (up && arriving(up) && (needs_ancestors || !up->at))
            return up;
        if (!needs_ancestors)
            return NULL;
        id = up && up->to ? up->to->parent : diff->parent_of(diff->arg, id);
    }
    return NULL;
}

/* Returns the record that must be announced before this one, or NULL. */
static struct record *needed(struct ghost_diff *diff, const struct record *record, enum need *why)
{
    struct record *other;
    if (record->to == record->at)
        return NULL;
    *why = NEED_CHILD;
    if (!record->to)
        return record->kind == KIND_DIRECTORY ? child_leaving(diff, record) : NULL;
    *why = NEED_PARENT;
    other = above(diff, record);
    if (other)
        return other;
    *why = NEED_SLOT;
    other = ghost_order_holder(diff, record);
    return other && !other->yields && !ghost_order_replaces(record, other) ? other : NULL;
}

/* Searches the cycle, from the top of the stack down to `closing`, for a record that must leave its place before
 * another can go on. With `lives` it skips deleted records. Returns NULL if there is none. */
static struct record *find_awaited(const struct ghost_diff *diff, struct record *closing, enum need why, bool lives)
{
    if (why != NEED_PARENT && (closing->to || !lives))
        return closing;
    for (struct record *other = diff->stack; other != closing; other = other->below)
        if (other->need != NEED_PARENT && (other->to || !lives))
            return other;
    return NULL;
}

/* Breaks the cycle in which the top of the stack and `closing` wait for each other. One awaited record yields: if its
 * place is taken before it leaves, it is announced as a creation. A record that is not deleted is preferred, because
 * nothing would remain of a deleted one. One always exists, since a deleted directory depends only on what is below it,
 * unless moves through this mount made the kernel believe directories to be inside each other. */
static void break_circle(struct ghost_diff *diff, struct record *closing, enum need why)
{
    struct record *chosen = find_awaited(diff, closing, why, true);
    if (!chosen)
        chosen = find_awaited(diff, closing, why, false);
    assert(chosen && chosen->at);
    chosen->yields = true;
    clear_stack(diff);
}

static void record_queue(struct ghost_diff *diff, struct record *record, enum need why)
{
    record->on_stack = true;
    record->need = why;
    record->below = diff->stack;
    diff->stack = record;
}

/* Puts the item's record on the empty stack, unless the record must wait. A deletion waits behind the file that takes
 * the name, and a move waits until it is first in both directories. */
static void begin_turn(struct ghost_diff *diff, struct agenda_item *item)
{
    struct record *record = agenda_owner(item), *other = successor(diff, record);
    struct agenda_item *twin = item == record->source_item ? record->item : record->source_item;
    if (other) {
        agenda_remove(diff->agenda, &record->item);
        record->item = agenda_add_behind(other->item, record);
    } else if (twin && !agenda_is_first(twin)) {
        agenda_wait(item, twin);
    } else {
        diff->turn = item;
        record_queue(diff, record, NEED_SLOT);
    }
}

/* The entries of one removed directory must not take the turns of all directories. */
static struct record *take_top(struct ghost_diff *diff)
{
    struct record *top = diff->stack;
    diff->stack = top->below;
    top->on_stack = false;
    if (top->need == NEED_CHILD)
        clear_stack(diff);
    return top;
}

struct record *ghost_order_next(struct ghost_diff *diff, agenda_room room, void *arg)
{
    for (;;) {
        while (!diff->stack) {
            struct agenda_item *item = agenda_next(diff->agenda, room, arg);
            if (!item)
                return NULL;
            begin_turn(diff, item);
        }
        enum need why = NEED_SLOT;
        struct record *other = needed(diff, diff->stack, &why);
        if (!other)
            return take_top(diff);
        if (other->on_stack) {
            break_circle(diff, other, why);
        } else if (agenda_is_older(other->item, diff->turn)) {
            agenda_wait(diff->turn, other->item);
            clear_stack(diff);
        } else {
            record_queue(diff, other, why);
        }
    }
}
