#include "replica/zk/watch/entry_history.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/apply/long_name.h"
#include "replica/zk/convert/short_name.h"

/* Records that a name was added to a directory or removed from it. */
struct history_move {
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
    const struct history_move *a = left, *b = right;
    int order = compare_numbers(a->parent, b->parent);
    if (order == 0)
        order = strcmp(a->name, b->name);
    return order != 0 ? order : compare_numbers(a->at, b->at);
}

/* Arrivals are sorted last, because lookups by id need only departures. */
static int compare_ids(const void *left, const void *right)
{
    const struct history_move *a = left, *b = right;
    int order = a->arrives - b->arrives;
    if (order == 0)
        order = compare_numbers(a->id, b->id);
    return order != 0 ? order : compare_numbers(a->at, b->at);
}

static void move_add(struct entry_history *history, const struct change *change, size_t at, bool arrives)
{
    const bool to = arrives && change->kind == CHANGE_RENAME;
    history->by_place[history->count++] = (struct history_move){.parent = to ? change->to_parent : change->parent,
                                                                .id = change->id,
                                                                .name = to ? change->to_name : change->name,
                                                                .change = change,
                                                                .at = at,
                                                                .arrives = arrives};
}

static void moves_list(struct entry_history *history)
{
    bool is_second = false; /* In an exchange, both znodes leave before either arrives. */
    for (size_t i = 0; i < history->changes->count; i++) {
        const struct change *change = &history->changes->list[i];
        const bool leaves = change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME;
        const bool arrives = change->kind == CHANGE_CREATE || change->kind == CHANGE_RENAME;
        if (leaves && !change->unborn)
            move_add(history, change, is_second ? i - 1 : i, false);
        if (arrives && !change->unborn)
            move_add(history, change, change->exchange && !is_second ? i + 1 : i, true);
        is_second = change->exchange && !is_second;
    }
}

void entry_history_init(struct entry_history *history, const struct state *state, const struct changes *changes)
{
    *history = (struct entry_history){.state = state, .changes = changes};
    if (changes->count < 2)
        return; /* There is no later change to undo. */
    const size_t bytes = 2 * changes->count * sizeof *history->by_place;
    history->by_place = mem_new(bytes);
    moves_list(history);
    history->by_id = mem_new(bytes);
    memcpy(history->by_id, history->by_place, history->count * sizeof *history->by_id);
    qsort(history->by_place, history->count, sizeof *history->by_place, compare_places);
    qsort(history->by_id, history->count, sizeof *history->by_id, compare_ids);
}

void entry_history_free(struct entry_history *history)
{
    free(history->by_place);
    free(history->by_id);
}

/* Returns the first move that does not sort before `key`, or the end of the list. */
static const struct history_move *move_from(const struct entry_history *history, const struct history_move *list,
                                            const struct history_move *key, int (*compare)(const void *, const void *))
{
    size_t low = 0, high = history->count;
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
static const struct history_move *next_departure(const struct entry_history *history, size_t moment, uint64_t id)
{
    const struct history_move key = {.id = id, .at = moment};
    const struct history_move *found = move_from(history, history->by_id, &key, compare_ids);
    return found < history->by_id + history->count && !found->arrives && found->id == id ? found : NULL;
}

/* Returns the first move of a name at or after that moment, or NULL if there is none. */
static const struct history_move *next_at_place(const struct entry_history *history, size_t moment, uint64_t parent,
                                                const char *name)
{
    const struct history_move key = {.parent = parent, .name = name, .at = moment};
    const struct history_move *found = move_from(history, history->by_place, &key, compare_places);
    const bool same =
        found < history->by_place + history->count && found->parent == parent && strcmp(found->name, name) == 0;
    return same ? found : NULL;
}

/* --- paths --- */

/* Returns the parent that a directory had at that moment, and its name there. Returns 0 for the root. */
static uint64_t place_of(const struct entry_history *history, size_t moment, uint64_t id, struct bytes *name)
{
    const struct history_move *departure = history->count == 0 ? NULL : next_departure(history, moment, id);
    if (departure != NULL) {
        *name = (struct bytes){departure->name, strlen(departure->name)};
        return departure->parent;
    }
    const struct node *node = state_node(history->state, id);
    if (node == NULL)
        return 0;
    *name = node_name(node);
    return node_parent_id(node);
}

static struct bytes long_name_before(const struct change *change)
{
    return bytes_of_text(change->long_name != NULL ? change->long_name : "");
}

/* The change has the old long name. The znode itself may be gone by now, or may have inherited another long name. */
struct bytes entry_history_name(const struct entry_history *history, uint64_t id, struct bytes name,
                                char room[SHOWN_NAME_BYTES])
{
    if (!short_name_has_form(name))
        return (struct bytes){room, convert_name(name, room)};
    const struct history_move *departure = history->count == 0 ? NULL : next_departure(history, 0, id);
    const struct change *change = departure != NULL ? departure->change : &history->changes->list[0];
    const struct node *node = state_node(history->state, id);
    const struct bytes shown = convert_full_name(name, long_name_before(change), room);
    return shown.at != room || node == NULL ? shown : convert_full_name(name, node_long_name(node), room);
}

/* The path is written backwards from the end of the buffer. */
bool entry_history_path(const struct entry_history *history, size_t moment, uint64_t id, char *path, size_t *len)
{
    size_t left = LIMIT_CLIENT_PATH_BYTES;
    struct bytes name;
    for (uint64_t parent; (parent = place_of(history, moment, id, &name)) != 0; id = parent) {
        char room[SHOWN_NAME_BYTES];
        const struct bytes shown = entry_history_name(history, id, name, room);
        if (shown.len + 1 > left)
            return false;
        left -= shown.len + 1;
        path[left] = '/';
        memcpy(path + left + 1, shown.at, shown.len);
    }
    *len = LIMIT_CLIENT_PATH_BYTES - left;
    memmove(path, path + left, *len);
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

uint64_t entry_history_child(const struct entry_history *history, size_t moment, uint64_t parent, struct bytes name)
{
    char text[LIMIT_NAME_BYTES + 1];
    if (name.len > LIMIT_NAME_BYTES)
        return 0;
    memcpy(text, name.at, name.len);
    text[name.len] = '\0';
    const struct history_move *next = history->count == 0 ? NULL : next_at_place(history, moment, parent, text);
    if (next != NULL)
        return next->arrives ? 0 : next->id;
    const struct node *directory = state_node(history->state, parent);
    const struct node *child = directory == NULL ? NULL : node_child(history->state, directory, name.at, name.len);
    return child == NULL ? 0 : visible_id(child);
}

struct history_children entry_history_children(const struct entry_history *history, size_t moment, uint64_t parent)
{
    const struct history_move key = {.parent = parent, .name = ""};
    const struct node *directory = state_node(history->state, parent);
    struct history_children children = {.moment = moment, .parent = parent};
    if (history->count > 0)
        children.move = (size_t)(move_from(history, history->by_place, &key, compare_places) - history->by_place);
    children.child = directory == NULL ? NULL : node_first_child(directory);
    return children;
}

bool entry_history_next_child(const struct entry_history *history, struct history_children *children, uint64_t *id,
                              struct bytes *name)
{
    while (children->move < history->count && history->by_place[children->move].parent == children->parent) {
        const struct history_move *move = &history->by_place[children->move++];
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
        if (*id != 0 &&
            (history->count == 0 || next_at_place(history, children->moment, children->parent, name->at) == NULL))
            return true;
    }
    return false;
}

/* --- the names of one znode --- */

struct history_links entry_history_links(const struct entry_history *history, size_t moment, uint64_t id)
{
    const struct history_move *departure = history->count == 0 ? NULL : next_departure(history, moment, id);
    const size_t move = departure != NULL ? (size_t)(departure - history->by_id) : history->count;
    return (struct history_links){moment, id, move, state_node(history->state, id)};
}

/* A name that has moved since the moment counts only at its first departure. */
bool entry_history_next_link(const struct entry_history *history, struct history_links *links, uint64_t *parent,
                             struct bytes *name)
{
    const struct history_move *move = links->move < history->count ? &history->by_id[links->move] : NULL;
    if (move != NULL && move->id == links->id && !move->arrives) {
        const struct history_move *first = next_at_place(history, links->moment, move->parent, move->name);
        *parent = first != NULL && first->change == move->change ? move->parent : 0;
        *name = bytes_of_text(move->name);
        links->move++;
        return true;
    }
    if (links->link == NULL)
        return false;
    *parent = node_parent_id(links->link);
    *name = node_name(links->link);
    if (*parent != 0 && history->count > 0 && next_at_place(history, links->moment, *parent, name->at) != NULL)
        *parent = 0;
    links->link = node_next_name(links->link);
    return true;
}

const struct change *entry_history_deletion(const struct entry_history *history, uint64_t id)
{
    if (history->count == 0)
        return history->changes->count > 0 && history->changes->list[0].id == id ? &history->changes->list[0] : NULL;
    const struct history_move key = {.id = id, .at = SIZE_MAX};
    const struct history_move *after = move_from(history, history->by_id, &key, compare_ids);
    return after > history->by_id && after[-1].id == id && !after[-1].arrives ? after[-1].change : NULL;
}
