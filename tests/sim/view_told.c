/* Told: the changes that a mount is told are a part of those in the log, in the same order, and none is left out that
 * concerns a hold. */
#include "tests/sim/view_internal.h"

#include <inttypes.h>
#include <string.h>

#include "proto/memory.h"

static const char *kind_name(enum change_kind kind)
{
    static const char *const names[] = {"", "creation", "removal", "rename", "write", "change of attributes"};
    return kind <= CHANGE_ATTR ? names[kind] : "change";
}

static bool is_of_tree(const struct change *change)
{
    return change->kind >= CHANGE_CREATE && change->kind <= CHANGE_ATTR;
}

static uint64_t name_print(const char *name)
{
    return name ? fingerprint(name, strlen(name), 0) : 0;
}

/* --- what is due --- */

static bool is_owed(const struct view_check *view, const struct change *change)
{
    if (change->kind == CHANGE_RENAME && view_holds(view, HOLD_NAMES, change->to_parent))
        return true;
    if (change->kind != CHANGE_DATA && change->kind != CHANGE_ATTR)
        return view_holds(view, HOLD_NAMES, change->parent);
    for (const struct node *name = state_node(view->mirror, change->id); name; name = node_next_name(name))
        if (view_holds(view, HOLD_NAMES, node_parent_id(name)))
            return true;
    return view_holds(view, HOLD_NODE, change->id) || view_holds(view, HOLD_NAMES, change->id);
}

void told_applied(struct view_check *view)
{
    for (size_t i = 0; i < view->changes.count; i++) {
        const struct change *change = &view->changes.list[i];
        if (!is_of_tree(change))
            continue;
        view->due = mem_reserve(view->due, &view->due_room, view->due_count + 1, sizeof *view->due);
        view->due[view->due_count++] = (struct due_change){
            *change, state_zxid(view->mirror), name_print(change->name), name_print(change->to_name),
            is_owed(view, change) && !(view->changes.count > 1 && view_tolerates("passing"))};
    }
}

/* The mount gets only the difference if it had no tree before, if its rights have changed, or if the replica's history
 * of changes begins after the mount's position. */
void told_replaced(struct view_check *view, uint64_t from)
{
    if (from == 0 || from < view->attached_loaded ||
        (view->mount->key_name != KEY_OF_MOUNT && from <= view->granted_zxid) || view_tolerates("gaps")) {
        view->due_from = view->due_count = 0;
        view_forget_nodes(view);
    }
}

/* --- what is told --- */

/* A move across the border of a grant shows only the end that may be seen. */
static bool matches(const struct view_check *view, const struct due_change *due, const struct change *told)
{
    const struct change *real = &due->change;
    if (real->id != told->id)
        return false;
    if (view->limited && real->kind == CHANGE_RENAME && told->kind == CHANGE_CREATE)
        return told->parent == real->to_parent && name_print(told->name) == due->to_name;
    if (view->limited && real->kind == CHANGE_RENAME && told->kind == CHANGE_DELETE)
        return told->parent == real->parent && name_print(told->name) == due->name;
    if (real->kind != told->kind)
        return false;
    if (view->limited && (real->kind == CHANGE_DATA || real->kind == CHANGE_ATTR))
        return true; /* It may be told under another name of the file. */
    return told->parent == real->parent && name_print(told->name) == due->name &&
           (real->kind != CHANGE_RENAME ||
            (told->to_parent == real->to_parent && name_print(told->to_name) == due->to_name));
}

static void pass_over(struct view_check *view, size_t until)
{
    for (; view->due_from < until; view->due_from++) {
        const struct due_change *due = &view->due[view->due_from];
        if (due->owed && !(view->mount->leaving && view_tolerates("closing")))
            violated(view->cluster, "Told",
                     "mount %u at %" PRIx64 " was not told the %s of znode %" PRIu64 " in %" PRIu64 " at %" PRIx64,
                     view->mount->index, view->mount->position, kind_name(due->change.kind), due->change.id,
                     due->change.parent, due->zxid);
    }
}

void told_changes(struct view_check *view, const struct changes *changes)
{
    for (size_t i = 0; i < changes->count; i++) {
        const struct change *told = &changes->list[i];
        size_t at = view->due_from;
        if (!is_of_tree(told))
            continue;
        view->cluster->outcome->counts.told++;
        while (at < view->due_count && !matches(view, &view->due[at], told))
            at++;
        if (at == view->due_count) {
            violated(view->cluster, "Told",
                     "mount %u at %" PRIx64 " is told the %s of znode %" PRIu64 " (\"%s\" in %" PRIu64
                     ") twice, out of order, or without cause",
                     view->mount->index, view->mount->position, kind_name(told->kind), told->id, told->name,
                     told->parent);
            return;
        }
        pass_over(view, at);
        view->due_from++;
    }
}

void told_all(struct view_check *view)
{
    pass_over(view, view->due_count);
    view->due_from = view->due_count = 0;
}
