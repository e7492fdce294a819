/* The invariant Told. A mount receives a subset of the log's changes, in the log's order. No change that a subscription
 * covers is left out. */
#include "tests/sim/view_internal.h"

#include <inttypes.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/apply/changes.h"
#include "tests/sim/tables.h"

static const char *kind_name(enum change_kind kind)
{
    static const char *const names[] = {"", "creation", "removal", "rename", "write", "change of attributes"};
    return kind <= CHANGE_ATTR ? names[kind] : "change";
}

static uint64_t name_print(const char *name)
{
    return name ? fingerprint(name, strlen(name), 0) : 0;
}

/* --- what is due --- */

static bool places(const struct change *change)
{
    return change->kind == CHANGE_CREATE || change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME;
}

/* One entry can move a directory out of a grant, change it there, and move it back. The key receives the removal and
 * the creation. It must not learn the name that the directory had in between. */
static bool is_changed_outside(const struct view_check *view, const struct change *change)
{
    const struct node *node = state_node(view->mirror, change->id);
    return view->limited && change->node_kind == KIND_DIRECTORY && !places(change) && node &&
           node_parent_id(node) != change->parent && !view_may_read(view, state_node(view->mirror, change->parent));
}

/* A user can subscribe to a file by a name that the user cannot list. Changes under other such names are then not
 * delivered. */
static bool is_owed(const struct view_check *view, const struct change *change)
{
    if (view->mount->key_name == KEY_USER && change->node_kind != KIND_DIRECTORY)
        return view_holds(view, SUBSCRIBE_NAMES, change->parent);
    return view_holds(view, SUBSCRIBE_NAMES, change->parent) ||
           (!places(change) &&
            (view_holds(view, SUBSCRIBE_NODE, change->id) || view_holds(view, SUBSCRIBE_NAMES, change->id)));
}

/* If the same entry gives the file a new name, the mount receives the file in its final state. */
static bool is_owed_by_other_name(const struct view_check *view, const struct change *change)
{
    for (size_t i = 0; i < view->changes.count; i++)
        if (view->changes.list[i].id == change->id && places(&view->changes.list[i]))
            return false;
    for (const struct node *name = state_node(view->mirror, change->id); name; name = node_next_name(name))
        if (view_holds(view, SUBSCRIBE_NAMES, node_parent_id(name)))
            return true;
    return false;
}

void told_applied(struct view_check *view)
{
    bool second = false;
    for (size_t i = 0; i < view->changes.count; i++) {
        const struct change *change = &view->changes.list[i];
        if (!change_is_of_tree(change))
            continue;
        view->due = mem_reserve(view->due, &view->due_room, view->due_count + 1, sizeof *view->due);
        view->due[view->due_count++] = (struct due_change){
            .change = *change,
            .zxid = state_zxid(view->mirror),
            .name = name_print(change->name),
            .to_name = name_print(change->to_name),
            .owed = (is_owed(view, change) || is_owed_by_other_name(view, change)) && !is_changed_outside(view, change),
            .indirect = !view_holds(view, SUBSCRIBE_NAMES, change->parent),
            .owed_arrival = change->kind == CHANGE_RENAME && view_holds(view, SUBSCRIBE_NAMES, change->to_parent),
            .second = second};
        second = !second && (change->exchange || change->replaced);
    }
}

static size_t count_due_after(const struct view_check *view, uint64_t zxid)
{
    size_t count = 0;
    for (const struct due_change *due = view->due; due < view->due + view->due_count; due++)
        count += due->zxid > zxid;
    return count;
}

/* No change is owed if the mount had no tree, or if its rights have changed. None is owed either if the replica has
 * loaded a state later than the mount's, because its history of changes may begin there, or if that history is too
 * short. The history records only the name by which a znode was changed, so a key that may not see that name can miss
 * the change. */
void told_replaced(struct view_check *view, uint64_t from)
{
    const bool has_history = from != 0 && from >= view->attached_loaded &&
                             count_due_after(view, from) <= table_size(TABLE_MISSED_CHANGES, LIMIT_MISSED_CHANGES) &&
                             (view->mount->key_name == KEY_OF_MOUNT || from > view->granted_zxid);
    for (struct due_change *due = view->due; due < view->due + view->due_count; due++) {
        due->owed &= has_history && !(due->indirect && view->limited);
        due->owed_arrival &= has_history;
    }
    /* The znode may be in a directory that the key cannot list. */
    if (!has_history || view->mount->key_name == KEY_USER)
        view_forget_nodes(view);
}

/* --- what is told --- */

/* Returns whether `told` is this change or its next part, and records the match. A key with grants may receive a rename
 * as a removal, a creation or both. It may receive a write under another name of the file. */
static bool take(const struct view_check *view, struct due_change *due, const struct change *told)
{
    const struct change *real = &due->change;
    const bool at_source = told->parent == real->parent && name_print(told->name) == due->name;
    const bool halved = view->limited && real->kind == CHANGE_RENAME;
    if (real->id != told->id || due->told_arrival)
        return false;
    if (halved && told->kind == CHANGE_CREATE)
        return due->told_arrival = told->parent == real->to_parent && name_print(told->name) == due->to_name;
    if (due->told || (told->kind != real->kind && !(halved && told->kind == CHANGE_DELETE)))
        return false;
    if (told->kind != CHANGE_RENAME)
        return due->told = at_source || (view->limited && !places(real));
    return due->told = due->told_arrival =
               at_source && told->to_parent == real->to_parent && name_print(told->to_name) == due->to_name;
}

static void pass_over(struct view_check *view, size_t until)
{
    for (; view->due_from < until; view->due_from++) {
        const struct due_change *due = &view->due[view->due_from];
        if ((due->owed && !due->told) || (due->owed_arrival && !due->told_arrival))
            violated(view->cluster, "Told",
                     "mount %u at %" PRIx64 " was not told the %s of znode %" PRIu64 " in %" PRIu64 " at %" PRIx64,
                     view->mount->index, view->mount->position, kind_name(due->change.kind), due->change.id,
                     due->change.parent, due->zxid);
    }
}

static void told_wrongly(struct view_check *view, const struct change *told, const char *how)
{
    violated(view->cluster, "Told",
             "mount %u at %" PRIx64 " is told the %s of znode %" PRIu64 " (\"%s\" in %" PRIu64 ") %s",
             view->mount->index, view->mount->position, kind_name(told->kind), told->id, told->name, told->parent, how);
}

/* When a directory crosses the border of a grant, the names below it are reported as removed or created. The log has no
 * changes for those names. */
static bool is_carried_along(const struct view_check *view, const struct change *told, uint64_t zxid)
{
    if (!view->limited || told->kind != CHANGE_CREATE)
        return view->limited && told->hidden;
    for (const struct due_change *due = view->due; due < view->due + view->due_count; due++)
        if (due->zxid == zxid && due->told_arrival && due->change.node_kind == KIND_DIRECTORY)
            return true;
    return false;
}

void told_changes(struct view_check *view, const struct changes *changes)
{
    if (view->cluster->may_fork)
        return;
    for (const struct change *told = changes->list; told < changes->list + changes->count; told++) {
        size_t at = view->due_from;
        if (!change_is_of_tree(told))
            continue;
        view->cluster->outcome->counts.told++;
        while (at < view->due_count && (view->due[at].zxid != changes->zxid || !take(view, &view->due[at], told)))
            at++;
        if (at < view->due_count)
            pass_over(view, at - (view->due[at].second && at > view->due_from));
        else if (!is_carried_along(view, told, changes->zxid))
            told_wrongly(view, told, "twice, out of order, or without cause");
    }
}

void told_rest(struct view_check *view, const struct changes *difference)
{
    for (size_t i = 0; i < difference->count; i++)
        for (const struct due_change *due = view->due; due < view->due + view->due_count; due++)
            if (due->told && due->change.kind == difference->list[i].kind && due->change.id == difference->list[i].id &&
                due->change.name_id == difference->list[i].name_id)
                told_wrongly(view, &difference->list[i], "as a missed change, and again as a difference");
}

void told_all(struct view_check *view)
{
    pass_over(view, view->due_count);
    view->due_from = view->due_count = 0;
}
