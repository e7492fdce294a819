/* Each record says where the kernel believes a name to be (`at`) and where it is (`to`):
 *
 *     at      to          the record is      announced as
 *     none    somewhere   created            CREATE
 *     somewhere  none     deleted            DELETE
 *     here    there       moved              RENAME
 *     here    the same    changed            DATA, ATTR
 *
 * Invariants
 * 1. Every record describes a change: one that is created and deleted, or moved back and not changed, is dropped.
 * 2. A record that is deleted or moved is `leaving`: found by the slot it leaves, and by that slot's directory.
 * 3. A record is announced after those it depends on: its target directories, if they are created or moved; the record
 *    that leaves its new slot; and, for a directory's deletion, the records that leave the directory. A dependency is
 *    pushed on a stack above the record. If it is on the stack already, it closes a cycle, and one record of the cycle
 *    yields. */
#include "fs/mount/events/ghost_diff.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <uthash.h>
#include <utlist.h>

#include "proto/base/memory.h"

struct slot {
    uint64_t parent;
    char name[]; /* NUL-terminated */
};

enum need { NEED_PARENT, NEED_SLOT, NEED_CHILD };

/* Identifies one name of a znode. */
struct who {
    uint64_t id; /* of the name; of a directory that is the znode's */
    uint64_t znode;
    enum node_kind kind;
};

struct record {
    uint64_t id, znode; /* as in struct who */
    enum node_kind kind;
    struct slot *at, *to; /* owned; the same pointer if the znode stays */
    bool data, attr, touch;
    bool closed;  /* a writer has closed the file since it was created or written */
    bool yields;  /* others need not wait for it to leave: that would close a circle */
    uint64_t was; /* the directory in which its place was taken meanwhile; 0: none */

    bool on_stack;
    enum need need;       /* why it is on the stack, above `below` */
    struct record *below; /* NULL: the bottom */

    struct record *prev, *next;                 /* all, in order of arrival */
    struct record *prev_leaving, *next_leaving; /* those that leave the same directory */
    UT_hash_handle by_id, by_slot;
};

struct left {
    uint64_t directory;
    struct record *records; /* those that leave it */
    UT_hash_handle hh;
};

struct ghost_diff {
    ghost_parent_of parent_of;
    void *arg;
    struct record *list, *ids, *slots, *stack;
    struct left *left;
    struct slot *spent[2]; /* names given out by ghost_diff_next */
};

struct ghost_diff *ghost_diff_new(ghost_parent_of parent_of, void *arg)
{
    struct ghost_diff *diff = mem_new(sizeof *diff);
    diff->parent_of = parent_of;
    diff->arg = arg;
    return diff;
}

size_t ghost_diff_count(const struct ghost_diff *diff)
{
    return HASH_CNT(by_id, diff->ids);
}

/* --- slots --- */

static struct slot *slot_new(uint64_t parent, const char *name)
{
    size_t size = strlen(name) + 1;
    struct slot *slot = mem_alloc(sizeof *slot + size);
    slot->parent = parent;
    memcpy(slot->name, name, size);
    return slot;
}

static unsigned slot_size(const struct slot *slot)
{
    return (unsigned)(sizeof *slot + strlen(slot->name));
}

static bool slot_same(const struct slot *a, const struct slot *b)
{
    return a->parent == b->parent && strcmp(a->name, b->name) == 0;
}

/* --- records --- */

static uint64_t hard_link(const struct record *record)
{
    return record->id == record->znode ? 0 : record->id;
}

static struct record *record_find(struct ghost_diff *diff, uint64_t id)
{
    struct record *record;
    HASH_FIND(by_id, diff->ids, &id, sizeof id, record);
    return record;
}

static bool leaving(const struct record *record)
{
    return record->at && record->to != record->at;
}

static struct left *left_of(struct ghost_diff *diff, uint64_t directory)
{
    struct left *left;
    HASH_FIND(hh, diff->left, &directory, sizeof directory, left);
    return left;
}

static void index_leaving(struct ghost_diff *diff, struct record *record)
{
    struct left *left = left_of(diff, record->at->parent);
    if (!left) {
        left = mem_new(sizeof *left);
        left->directory = record->at->parent;
        HASH_ADD(hh, diff->left, directory, sizeof left->directory, left);
    }
    DL_APPEND2(left->records, record, prev_leaving, next_leaving);
    HASH_ADD_KEYPTR(by_slot, diff->slots, record->at, slot_size(record->at), record);
}

static void unindex_leaving(struct ghost_diff *diff, struct record *record)
{
    struct left *left = left_of(diff, record->at->parent);
    DL_DELETE2(left->records, record, prev_leaving, next_leaving);
    if (!left->records) {
        HASH_DEL(diff->left, left);
        free(left);
    }
    HASH_DELETE(by_slot, diff->slots, record);
}

/* Sets both places at once, and frees the slots that the record no longer uses. */
static void set_places(struct ghost_diff *diff, struct record *record, struct slot *at, struct slot *to)
{
    struct slot *old_at = record->at, *old_to = record->to;
    if (leaving(record))
        unindex_leaving(diff, record);
    record->at = at;
    record->to = to;
    if (leaving(record))
        index_leaving(diff, record);
    if (old_at != at && old_at != to)
        free(old_at);
    if (old_to != old_at && old_to != at && old_to != to)
        free(old_to);
}

static void clear_stack(struct ghost_diff *diff)
{
    for (; diff->stack; diff->stack = diff->stack->below)
        diff->stack->on_stack = false;
}

static struct who who_of(const struct ghost_change *change)
{
    return (struct who){change->name_id ? change->name_id : change->id, change->id, change->node_kind};
}

static struct who other_of(const struct ghost_change *change)
{
    return (struct who){change->other_name_id ? change->other_name_id : change->other, change->other,
                        change->other_kind};
}

static struct record *record_add(struct ghost_diff *diff, const struct ghost_change *change, struct who who)
{
    struct record *record = mem_new(sizeof *record);
    record->id = who.id;
    record->znode = who.znode;
    record->kind = who.kind;
    record->touch = change->kind == GHOST_TOUCH;
    HASH_ADD(by_id, diff->ids, id, sizeof record->id, record);
    DL_APPEND(diff->list, record);
    return record;
}

static void record_drop(struct ghost_diff *diff, struct record *record)
{
    set_places(diff, record, NULL, NULL);
    HASH_DELETE(by_id, diff->ids, record);
    DL_DELETE(diff->list, record);
    free(record);
}

/* Keeps the first invariant. */
static void record_settle(struct ghost_diff *diff, struct record *record)
{
    bool gone = !record->at && !record->to, stays = record->at == record->to;
    if (gone || (stays && !record->data && !record->attr))
        record_drop(diff, record);
}

/* --- taking changes into account --- */

static void note_place(struct ghost_diff *diff, const struct ghost_change *change, struct who who, struct slot *from,
                       struct slot *to)
{
    struct record *record = record_find(diff, who.id);
    if (!record) {
        record = record_add(diff, change, who);
        set_places(diff, record, from, to);
    } else {
        free(from); /* it is known where the kernel believes it to be */
        if (to && record->at && slot_same(record->at, to)) {
            free(to);
            to = record->at;
        }
        set_places(diff, record, record->at, to);
        record->yields = false;
    }
    record->data |= change->kind == GHOST_CREATE && change->data;
    record->closed |= change->kind == GHOST_CREATE && !change->stays_open;
    record_settle(diff, record);
}

static void note_content(struct ghost_diff *diff, const struct ghost_change *change)
{
    struct record *record = record_find(diff, who_of(change).id);
    if (!record) {
        struct slot *slot = slot_new(change->parent, change->name ? change->name : "");
        record = record_add(diff, change, who_of(change));
        set_places(diff, record, slot, slot);
    }
    record->attr |= change->kind == GHOST_ATTR;
    record->data |= change->kind != GHOST_ATTR;
    record->closed |= change->kind == GHOST_DATA && !change->stays_open;
}

void ghost_diff_note(struct ghost_diff *diff, const struct ghost_change *change)
{
    uint64_t parent = change->parent, to_parent = change->to_parent;
    const char *name = change->name, *to_name = change->to_name;
    clear_stack(diff);
    switch (change->kind) {
    case GHOST_CREATE:
        note_place(diff, change, who_of(change), NULL, slot_new(parent, name));
        break;
    case GHOST_DELETE:
        note_place(diff, change, who_of(change), slot_new(parent, name), NULL);
        break;
    case GHOST_RENAME:
        if (change->other)
            note_place(diff, change, other_of(change), slot_new(to_parent, to_name), NULL);
        note_place(diff, change, who_of(change), slot_new(parent, name), slot_new(to_parent, to_name));
        break;
    case GHOST_EXCHANGE:
        note_place(diff, change, who_of(change), slot_new(parent, name), slot_new(to_parent, to_name));
        note_place(diff, change, other_of(change), slot_new(to_parent, to_name), slot_new(parent, name));
        break;
    case GHOST_DATA:
    case GHOST_ATTR:
    case GHOST_TOUCH:
        note_content(diff, change);
        break;
    }
}

/* --- what the kernel has been told already --- */

static void lose_place(struct ghost_diff *diff, struct record *record)
{
    record->was = record->at->parent;
    set_places(diff, record, NULL, record->to);
    if (record->to)
        return;
    clear_stack(diff);
    record_drop(diff, record);
}

static void release_spent(struct ghost_diff *diff)
{
    for (size_t i = 0; i < sizeof diff->spent / sizeof *diff->spent; i++) {
        free(diff->spent[i]);
        diff->spent[i] = NULL;
    }
}

static struct record *leaving_slot(struct ghost_diff *diff, uint64_t parent, const char *name)
{
    struct record *record = NULL;
    struct slot *slot = slot_new(parent, name);
    HASH_FIND(by_slot, diff->slots, slot, slot_size(slot), record);
    free(slot);
    return record;
}

/* A local change has reassigned or removed the name, so a record that was to move away from it loses its old place. A
 * deleted record is still announced, for the sake of the node's own watchers. */
static void take_name(struct ghost_diff *diff, const struct ghost_change *change, uint64_t parent, const char *name)
{
    struct record *record = leaving_slot(diff, parent, name);
    if (record && record->to && record->id != who_of(change).id && record->id != other_of(change).id)
        lose_place(diff, record);
}

/* Records that the kernel now has the znode at `to` (NULL if it is gone), and takes ownership of `to`. Returns true and
 * fills `late` if a move from its previously believed place must still be announced. */
static bool told_place(struct ghost_diff *diff, uint64_t id, struct slot *to, struct ghost_change *late)
{
    struct record *record = id ? record_find(diff, id) : NULL;
    bool moved = record && to && leaving(record) && !slot_same(record->at, to);
    if (!record) {
        free(to);
        return false;
    }
    if (moved) {
        struct slot **spent = &diff->spent[diff->spent[0] != NULL];
        *spent = slot_new(record->at->parent, record->at->name);
        *late = (struct ghost_change){.kind = GHOST_RENAME,
                                      .node_kind = record->kind,
                                      .id = record->znode,
                                      .name_id = hard_link(record),
                                      .parent = (*spent)->parent,
                                      .name = (*spent)->name,
                                      .to_parent = to->parent};
    }
    set_places(diff, record, to || !leaving(record) ? to : record->at, to);
    record_settle(diff, record);
    return moved;
}

/* If a deletion of this name is still pending, arranges for the name's new holder to be announced after it. */
static void tell_again(struct ghost_diff *diff, const struct ghost_change *change, struct who who, uint64_t parent,
                       const char *name)
{
    struct record *record = record_find(diff, who.id);
    if (!leaving_slot(diff, parent, name))
        return;
    if (!record)
        record = record_add(diff, change, who);
    set_places(diff, record, NULL, slot_new(parent, name));
}

static size_t overtake_move(struct ghost_diff *diff, const struct ghost_change *change, struct ghost_change late[2])
{
    bool exchange = change->kind == GHOST_EXCHANGE;
    struct slot *back = exchange ? slot_new(change->parent, change->name) : NULL;
    size_t count = 0;
    take_name(diff, change, change->to_parent, change->to_name);
    if (told_place(diff, other_of(change).id, back, &late[count]))
        late[count++].to_name = change->name;
    if (told_place(diff, who_of(change).id, slot_new(change->to_parent, change->to_name), &late[count]))
        late[count++].to_name = change->to_name;
    if (exchange)
        tell_again(diff, change, other_of(change), change->parent, change->name);
    tell_again(diff, change, who_of(change), change->to_parent, change->to_name);
    return count;
}

size_t ghost_diff_overtake(struct ghost_diff *diff, const struct ghost_change *change, struct ghost_change late[2])
{
    release_spent(diff);
    if (!ghost_diff_count(diff))
        return 0;
    clear_stack(diff);
    take_name(diff, change, change->parent, change->name);
    if (change->kind == GHOST_RENAME || change->kind == GHOST_EXCHANGE)
        return overtake_move(diff, change, late);
    if (change->kind == GHOST_CREATE)
        tell_again(diff, change, who_of(change), change->parent, change->name);
    else
        told_place(diff, who_of(change).id, NULL, late);
    return 0;
}

/* --- order --- */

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

/* Returns another record that leaves the slot that this one goes to, or NULL. */
static struct record *holder(struct ghost_diff *diff, const struct record *record)
{
    struct record *other = NULL;
    if (record->to && record->to != record->at)
        HASH_FIND(by_slot, diff->slots, record->to, slot_size(record->to), other);
    return other == record ? NULL : other;
}

/* Returns the record of the target directory, or of an ancestor, that is not in its place yet. The target must exist,
 * and must not lie below the directory that moves into it. */
static struct record *above(struct ghost_diff *diff, const struct record *record)
{
    uint64_t id = record->to->parent;
    while (id) {
        struct record *up = record_find(diff, id);
        if (up && up->to && up->to != up->at)
            return up;
        if (record->kind != KIND_DIRECTORY)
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
    other = holder(diff, record);
    return other && !other->yields ? other : NULL;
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

/* Returns the first record in a directory with room, or NULL. Skipped records move to the end. */
static struct record *pick(struct ghost_diff *diff, bool (*room)(void *arg, uint64_t directory), void *arg)
{
    for (int i = 0; diff->list && i < GHOST_DIFF_LOOK; i++) {
        struct record *record = diff->list;
        const struct slot *slot = record->to ? record->to : record->at;
        if (room(arg, slot->parent ? slot->parent : record->id))
            return record;
        DL_DELETE(diff->list, record);
        DL_APPEND(diff->list, record);
    }
    return NULL;
}

/* --- giving out --- */

static enum ghost_kind kind_of(const struct record *record)
{
    if (record->touch)
        return GHOST_TOUCH;
    if (record->at == record->to)
        return record->data ? GHOST_DATA : GHOST_ATTR;
    if (!record->to)
        return GHOST_DELETE;
    return record->at ? GHOST_RENAME : GHOST_CREATE;
}

/* Removes from the record the part that has been given out. */
static void subtract(struct ghost_diff *diff, struct record *record, enum ghost_kind kind)
{
    struct slot *to = record->to;
    if (kind == GHOST_ATTR)
        record->attr = false;
    if (kind == GHOST_DATA || kind == GHOST_CREATE || kind == GHOST_TOUCH)
        record->data = record->closed = false;
    set_places(diff, record, to, to);
    record_settle(diff, record);
}

/* Takes the old place from each record that yielded, if this change fills or removes that place. */
static void take_places(struct ghost_diff *diff, const struct record *record)
{
    struct left *left = record->to ? NULL : left_of(diff, record->id);
    struct record *other = holder(diff, record), *next;
    if (other)
        lose_place(diff, other);
    if (left)
        for (other = left->records; other; other = next) {
            next = other->next_leaving;
            lose_place(diff, other);
        }
}

static void give(struct ghost_diff *diff, struct record *record, struct ghost_change *change)
{
    const struct slot *from = record->at ? record->at : record->to, *to = record->to ? record->to : record->at;
    diff->spent[0] = slot_new(from->parent, from->name);
    diff->spent[1] = slot_new(to->parent, to->name);
    *change = (struct ghost_change){.kind = kind_of(record),
                                    .node_kind = record->kind,
                                    .id = record->znode,
                                    .name_id = hard_link(record),
                                    .parent = from->parent,
                                    .name = diff->spent[0]->name,
                                    .data = record->data,
                                    .stays_open = !record->closed && !record->touch};
    if (change->kind == GHOST_CREATE)
        change->to_parent = record->was;
    if (change->kind == GHOST_RENAME) {
        change->to_parent = to->parent;
        change->to_name = diff->spent[1]->name;
    }
    take_places(diff, record);
    subtract(diff, record, change->kind);
}

bool ghost_diff_next(struct ghost_diff *diff, bool (*room)(void *arg, uint64_t directory), void *arg,
                     struct ghost_change *change)
{
    release_spent(diff);
    for (;;) {
        enum need why = NEED_SLOT;
        if (!diff->stack) {
            struct record *first = pick(diff, room, arg);
            if (!first)
                return false;
            record_queue(diff, first, NEED_SLOT);
        }
        struct record *top = diff->stack, *other = needed(diff, top, &why);
        if (!other) {
            diff->stack = top->below;
            top->on_stack = false;
            give(diff, top, change);
            return true;
        }
        if (other->on_stack)
            break_circle(diff, other, why);
        else
            record_queue(diff, other, why);
    }
}

void ghost_diff_free(struct ghost_diff *diff)
{
    release_spent(diff);
    struct record *record, *next;
    DL_FOREACH_SAFE(diff->list, record, next)
    record_drop(diff, record);
    free(diff);
}
