#include "replica/zk/watch/entry_history.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/zk/convert/convert.h"

/* Records that a name was added to a directory or removed from it. */
struct past_move {
    uint64_t parent, id;
    const char *name;
    const struct change *change;
    size_t at; /* the moment before the move */
    bool arrives;
};

static int compare_numbers(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_places(const void *left, const void *right)
{
    const struct past_move *a = left, *b = right;
    int order = compare_numbers(a->parent, b->parent);
    if (order == 0)
        order = strcmp(a->name, b->name);
    return order != 0 ? order : compare_numbers(a->at, b->at);
}

/* Arrivals are sorted last, because lookups by id need only departures. */
static int compare_ids(const void *left, const void *right)
{
    const struct past_move *a = left, *b = right;
    int order = a->arrives - b->arrives;
    if (order == 0)
        order = compare_numbers(a->id, b->id);
    return order != 0 ? order : compare_numbers(a->at, b->at);
}

static void move_add(struct past *past, const struct change *change, size_t at, bool arrives)
{
    const bool to = arrives && change->kind == CHANGE_RENAME;
    past->by_place[past->count++] = (struct past_move){.parent = to ? change->to_parent : change->parent,
                                                       .id = change->id,
                                                       .name = to ? change->to_name : change->name,
                                                       .change = change,
                                                       .at = at,
                                                       .arrives = arrives};
}

static void moves_list(struct past *past)
{
    bool is_second = false; /* In an exchange, both znodes leave before either arrives. */
    for (size_t i = 0; i < past->changes->count; i++) {
        const struct change *change = &past->changes->list[i];
        const bool leaves = change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME;
        const bool arrives = change->kind == CHANGE_CREATE || change->kind == CHANGE_RENAME;
        if (leaves && !change->unborn)
            move_add(past, change, is_second ? i - 1 : i, false);
        if (arrives && !change->unborn)
            move_add(past, change, change->exchange && !is_second ? i + 1 : i, true);
        is_second = change->exchange && !is_second;
    }
}

void past_init(struct past *past, const struct state *state, const struct changes *changes)
{
    *past = (struct past){.state = state, .changes = changes};
    if (changes->count < 2)
        return; /* There is no later change to undo. */
    const size_t bytes = 2 * changes->count * sizeof *past->by_place;
    past->by_place = mem_new(bytes);
    moves_list(past);
    past->by_id = mem_new(bytes);
    memcpy(past->by_id, past->by_place, past->count * sizeof *past->by_id);
    qsort(past->by_place, past->count, sizeof *past->by_place, compare_places);
    qsort(past->by_id, past->count, sizeof *past->by_id, compare_ids);
}

void past_free(struct past *past)
{
    free(past->by_place);
    free(past->by_id);
}

/* Returns the first move that does not sort before `key`, or the end of the list. */
static const struct past_move *move_from(const struct past *past, const struct past_move *list,
                                         const struct past_move *key, int (*compare)(const void *, const void *))
{
    size_t low = 0, high = past->count;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (compare(&list[middle], key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return list + low;
}

/* Returns the move by which a znode left its position of that moment, or NULL if it is still there. */
static const struct past_move *next_departure(const struct past *past, size_t moment, uint64_t id)
{
    const struct past_move key = {.id = id, .at = moment};
    const struct past_move *found = move_from(past, past->by_id, &key, compare_ids);
    return found < past->by_id + past->count && !found->arrives && found->id == id ? found : NULL;
}

/* Returns the first move of a name at or after that moment, or NULL if there is none. */
static const struct past_move *next_at_place(const struct past *past, size_t moment, uint64_t parent, const char *name)
{
    const struct past_move key = {.parent = parent, .name = name, .at = moment};
    const struct past_move *found = move_from(past, past->by_place, &key, compare_places);
    const bool same = found < past->by_place + past->count && found->parent == parent && strcmp(found->name, name) == 0;
    return same ? found : NULL;
}

/* --- paths --- */

/* Returns the parent that a directory had at that moment, and its name there. Returns 0 for the root. */
static uint64_t place_of(const struct past *past, size_t moment, uint64_t id, struct bytes *name)
{
    const struct past_move *departure = past->count == 0 ? NULL : next_departure(past, moment, id);
    if (departure != NULL) {
        *name = (struct bytes){departure->name, strlen(departure->name)};
        return departure->parent;
    }
    const struct node *node = state_node(past->state, id);
    if (node == NULL)
        return 0;
    *name = node_name(node);
    return node_parent_id(node);
}

bool past_path(const struct past *past, size_t moment, uint64_t id, char *path, size_t *len)
{
    char room[LIMIT_PATH_BYTES];
    size_t left = sizeof room;
    struct bytes name;
    while ((id = place_of(past, moment, id, &name)) != 0) {
        char shown[SHOWN_NAME_BYTES];
        const size_t shown_len = convert_name(name, shown);
        if (shown_len + 1 > left)
            return false;
        left -= shown_len + 1;
        room[left] = '/';
        memcpy(room + left + 1, shown, shown_len);
    }
    if (*len + sizeof room - left > LIMIT_PATH_BYTES)
        return false;
    memcpy(path + *len, room + left, sizeof room - left);
    *len += sizeof room - left;
    return true;
}

/* --- children --- */

/* Returns the id of a znode, or 0 for an uncommitted file. */
static uint64_t visible_id(const struct node *node)
{
    struct node_stat stat;
    node_stat(node, &stat);
    return stat.unborn_of != 0 ? 0 : stat.id;
}

uint64_t past_child(const struct past *past, size_t moment, uint64_t parent, struct bytes name)
{
    char text[LIMIT_NAME_BYTES + 1];
    if (name.len > LIMIT_NAME_BYTES)
        return 0;
    memcpy(text, name.at, name.len);
    text[name.len] = '\0';
    const struct past_move *next = past->count == 0 ? NULL : next_at_place(past, moment, parent, text);
    if (next != NULL)
        return next->arrives ? 0 : next->id;
    const struct node *directory = state_node(past->state, parent);
    const struct node *child = directory == NULL ? NULL : node_child(past->state, directory, name.at, name.len);
    return child == NULL ? 0 : visible_id(child);
}

struct past_children past_children(const struct past *past, size_t moment, uint64_t parent)
{
    const struct past_move key = {.parent = parent, .name = ""};
    const struct node *directory = state_node(past->state, parent);
    struct past_children children = {.moment = moment, .parent = parent};
    if (past->count > 0)
        children.move = (size_t)(move_from(past, past->by_place, &key, compare_places) - past->by_place);
    children.child = directory == NULL ? NULL : node_first_child(directory);
    return children;
}

bool past_next_child(const struct past *past, struct past_children *children, uint64_t *id, struct bytes *name)
{
    while (children->move < past->count && past->by_place[children->move].parent == children->parent) {
        const struct past_move *move = &past->by_place[children->move++];
        if (move->at < children->moment || (children->last != NULL && strcmp(children->last, move->name) == 0))
            continue; /* Only a name's first move after the moment shows whether the name existed. */
        children->last = move->name;
        *id = move->id;
        *name = bytes_of_text(move->name);
        if (!move->arrives)
            return true;
    }
    while (children->child != NULL) {
        *name = node_name(children->child);
        *id = visible_id(children->child);
        children->child = node_next_sibling(children->child);
        if (*id != 0 && (past->count == 0 || next_at_place(past, children->moment, children->parent, name->at) == NULL))
            return true;
    }
    return false;
}

const struct change *past_deletion(const struct past *past, uint64_t id)
{
    if (past->count == 0)
        return past->changes->count > 0 && past->changes->list[0].id == id ? &past->changes->list[0] : NULL;
    const struct past_move key = {.id = id, .at = SIZE_MAX};
    const struct past_move *after = move_from(past, past->by_id, &key, compare_ids);
    return after > past->by_id && after[-1].id == id && !after[-1].arrives ? after[-1].change : NULL;
}
