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
 * 3. A record has an item in the agenda of each directory whose watchers get its next change. */
#include "fs/mount/events/ghost_diff_internal.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <utlist.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"

/* Identifies one name of a znode. */
struct who {
    uint64_t id; /* of the name; of a directory that is the znode's */
    uint64_t znode;
    enum node_kind kind;
};

struct ghost_diff *ghost_diff_new(ghost_parent_of parent_of, void *arg)
{
    struct ghost_diff *diff = mem_new(sizeof *diff);
    diff->parent_of = parent_of;
    diff->arg = arg;
    diff->agenda = agenda_new();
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
    struct slot *slot = mem_new(sizeof *slot + size);
    slot->parent = parent;
    memcpy(slot->name, name, size);
    return slot;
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

static bool leaving(const struct record *record)
{
    return record->at && record->to != record->at;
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
    if (arriving(record))
        HASH_DELETE(by_target, diff->targets, record);
    record->at = at;
    record->to = to;
    if (leaving(record))
        index_leaving(diff, record);
    if (arriving(record))
        HASH_ADD_KEYPTR(by_target, diff->targets, to, slot_size(to), record);
    if (old_at != at && old_at != to)
        free(old_at);
    if (old_to != old_at && old_to != at && old_to != to)
        free(old_to);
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
    return record;
}

static void remove_items(struct ghost_diff *diff, struct record *record)
{
    agenda_remove(diff->agenda, &record->item);
    agenda_remove(diff->agenda, &record->source_item);
    agenda_remove(diff->agenda, &record->later_item);
}

static void record_drop(struct ghost_diff *diff, struct record *record)
{
    set_places(diff, record, NULL, NULL);
    remove_items(diff, record);
    HASH_DELETE(by_id, diff->ids, record);
    free(record);
}

static bool is_changed(const struct content *content)
{
    return content->data || content->attr;
}

static void add_content(struct content *to, struct content more)
{
    if (more.data)
        to->reopened = more.closed ? more.reopened : to->closed;
    to->data |= more.data;
    to->attr |= more.attr;
    to->closed |= more.closed;
}

/* The root, a virtual file and a file without a name have no directory, and stand for themselves. */
static struct agenda_item *add_item(struct ghost_diff *diff, struct record *record, const struct slot *slot)
{
    return agenda_add(diff->agenda, slot->parent ? slot->parent : record->id, diff->now, record);
}

/* Makes the whole record as young as the change that is being noted. Keeps the first and the third invariant. */
static void record_renew(struct ghost_diff *diff, struct record *record)
{
    remove_items(diff, record);
    add_content(&record->content, record->later_content);
    record->later_content = (struct content){0};
    if (record->at == record->to && (!record->to || !is_changed(&record->content))) {
        record_drop(diff, record);
        return;
    }
    record->item = add_item(diff, record, record->to ? record->to : record->at);
    if (record->at && record->to && record->at->parent != record->to->parent)
        record->source_item = add_item(diff, record, record->at);
}

/* --- taking changes into account --- */

static void begin_note(struct ghost_diff *diff, uint64_t zxid)
{
    clear_stack(diff);
    diff->has_lost_directory &= diff->ids != NULL;
    diff->now = (struct agenda_age){zxid, diff->now.number + 1};
    diff->newest_zxid = number_max(diff->newest_zxid, zxid);
}

static void note_place(struct ghost_diff *diff, const struct ghost_change *change, struct who who, struct slot *from,
                       struct slot *to)
{
    struct record *record = record_find(diff, who.id);
    if (!record) {
        record = record_add(diff, change, who);
        set_places(diff, record, from, to);
    } else {
        record->renamed = !record->at && from;
        free(from); /* it is known where the kernel believes it to be */
        if (to && record->at && slot_same(record->at, to)) {
            free(to);
            to = record->at;
        }
        set_places(diff, record, record->at && record->at->parent ? record->at : NULL, to);
        record->yields = false;
    }
    record->linked = !to && change->linked;
    if (record->linked && !record->at) { /* The name came and went, but the file's other names have its changes. */
        struct slot *nowhere = slot_new(0, "");
        set_places(diff, record, nowhere, nowhere);
    }
    if (change->kind == GHOST_CREATE) {
        record->returns = change->returns;
        add_content(&record->content, (struct content){.data = change->data, .closed = !change->stays_open});
    }
    record_renew(diff, record);
}

static void note_content(struct ghost_diff *diff, const struct ghost_change *change)
{
    const struct content content = {.data = change->kind != GHOST_ATTR,
                                    .attr = change->kind == GHOST_ATTR,
                                    .closed = change->kind == GHOST_DATA && !change->stays_open};
    struct record *record = record_find(diff, who_of(change).id);
    if (!record) {
        struct slot *slot = slot_new(change->parent, change->name ? change->name : "");
        record = record_add(diff, change, who_of(change));
        set_places(diff, record, slot, slot);
        record->item = add_item(diff, record, slot);
    }
    if (!record->to || (!record->later_item && agenda_covers(record->item, diff->now))) {
        add_content(&record->content, content);
        return;
    }
    add_content(&record->later_content, content);
    if (record->later_item && agenda_covers(record->later_item, diff->now))
        return;
    agenda_remove(diff->agenda, &record->later_item);
    record->later_item = add_item(diff, record, record->to);
}

static void merge_into_records(struct ghost_diff *diff, const struct ghost_change *change)
{
    uint64_t parent = change->parent, to_parent = change->to_parent;
    const char *name = change->name, *to_name = change->to_name;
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

void ghost_diff_note(struct ghost_diff *diff, const struct ghost_change *change)
{
    begin_note(diff, number_max(diff->newest_zxid, change->zxid));
    merge_into_records(diff, change);
}

void ghost_diff_note_dated(struct ghost_diff *diff, const struct ghost_change *change)
{
    begin_note(diff, change->zxid);
    merge_into_records(diff, change);
}

/* --- what the kernel has been told already --- */

static void lose_place(struct ghost_diff *diff, struct record *record)
{
    record->was = record->at->parent;
    diff->has_lost_directory |= record->kind == KIND_DIRECTORY;
    set_places(diff, record, NULL, record->to);
    clear_stack(diff);
    if (!record->to) {
        record_drop(diff, record);
        return;
    }
    agenda_remove(diff->agenda, &record->source_item);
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
    record_renew(diff, record);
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
    record_renew(diff, record);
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
    begin_note(diff, diff->newest_zxid);
    take_name(diff, change, change->parent, change->name);
    if (change->kind == GHOST_RENAME || change->kind == GHOST_EXCHANGE)
        return overtake_move(diff, change, late);
    if (change->kind == GHOST_CREATE)
        tell_again(diff, change, who_of(change), change->parent, change->name);
    else
        told_place(diff, who_of(change).id, NULL, late);
    return 0;
}

/* --- giving out --- */

static enum ghost_kind kind_of(const struct record *record, const struct record *replaced)
{
    if (record->touch)
        return GHOST_TOUCH;
    if (record->at == record->to)
        return record->content.data ? GHOST_DATA : GHOST_ATTR;
    if (!record->to)
        return GHOST_DELETE;
    const bool moves_in = record->renamed && !record->was && record->kind != KIND_DIRECTORY;
    return record->at || replaced || moves_in ? GHOST_RENAME : GHOST_CREATE;
}

/* Removes from the record the part that has been given out. */
static void subtract(struct ghost_diff *diff, struct record *record, enum ghost_kind kind)
{
    struct content *content = &record->content;
    if (kind == GHOST_ATTR)
        *content = (struct content){0};
    else if (kind != GHOST_RENAME)
        *content = (struct content){.attr = content->attr};
    else if (!record->at && record->kind == KIND_FILE && !hard_link(record))
        content->data = true; /* Some watchers wait only for the close that ends a new file. */
    set_places(diff, record, record->to, record->to);
    record->was = 0;
    record->renamed = record->returns = false;
    agenda_remove(diff->agenda, &record->source_item);
    agenda_wake(diff->agenda, record->item);
    if (record->to && is_changed(content))
        return;
    if (!record->later_item) {
        record_drop(diff, record);
        return;
    }
    agenda_remove(diff->agenda, &record->item);
    record->item = record->later_item;
    record->content = record->later_content;
    record->later_item = NULL;
    record->later_content = (struct content){0};
}

/* Takes the old place from each record that yielded, if this change fills or removes that place. */
static void take_places(struct ghost_diff *diff, const struct record *record)
{
    struct left *left = record->to ? NULL : left_of(diff, record->id);
    struct record *other = ghost_order_holder(diff, record), *next;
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
    assert(record->at || record->to);
    const struct slot *from = record->at ? record->at : record->to, *to = record->to ? record->to : record->at;
    const struct record *old = ghost_order_holder(diff, record),
                        *replaced = old && ghost_order_replaces(record, old) ? old : NULL;
    diff->spent[0] = slot_new(from->parent, from->name);
    diff->spent[1] = slot_new(to->parent, to->name);
    *change = (struct ghost_change){.kind = kind_of(record, replaced),
                                    .node_kind = record->kind,
                                    .id = record->znode,
                                    .name_id = hard_link(record),
                                    .parent = from->parent,
                                    .name = diff->spent[0]->name,
                                    .linked = replaced ? replaced->linked : record->linked,
                                    .nameless = !from->parent && record->kind != KIND_DIRECTORY && !record->touch,
                                    .data = record->content.data,
                                    .stays_open = !record->content.closed && !record->touch};
    change->reopened = record->content.reopened && (change->kind == GHOST_DATA || change->kind == GHOST_CREATE);
    if (change->kind == GHOST_CREATE) {
        change->to_parent = record->was;
        change->returns = record->returns;
    }
    if (change->kind == GHOST_RENAME) {
        change->to_parent = to->parent;
        change->to_name = diff->spent[1]->name;
    }
    if (change->kind == GHOST_RENAME && !record->at) {
        change->parent = 0;
        change->name = "";
    }
    if (replaced) {
        change->other = replaced->znode;
        change->other_name_id = hard_link(replaced);
        change->other_kind = replaced->kind;
    }
    take_places(diff, record);
    subtract(diff, record, change->kind);
}

bool ghost_diff_next(struct ghost_diff *diff, agenda_room room, void *arg, struct ghost_change *change)
{
    release_spent(diff);
    struct record *record = ghost_order_next(diff, room, arg);
    if (record)
        give(diff, record, change);
    return record != NULL;
}

void ghost_diff_note_room(struct ghost_diff *diff, uint64_t directory)
{
    agenda_note_room(diff->agenda, directory);
}

void ghost_diff_free(struct ghost_diff *diff)
{
    release_spent(diff);
    while (diff->ids)
        record_drop(diff, diff->ids);
    agenda_free(diff->agenda);
    free(diff);
}
