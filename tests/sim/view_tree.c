/* The invariants View and Kept. They compare a view with the tree at the view's position. */
#include "replica/state/access/access.h"
#include "replica/view/view_read.h"
#include "tests/sim/view_internal.h"

#include <inttypes.h>

static void differs(struct view_check *view, const char *checker, const struct node *node, const char *how)
{
    violated(view->cluster, checker, "mount %u at %" PRIx64 ": znode %" PRIu64 " (\"%s\" in %" PRIu64 ") %s",
             view->mount->index, view->mount->position, node_own_id(node), (const char *)node_name(node).at,
             node_parent_id(node), how);
}

/* The last step of a link can stand at the entry that changed the key's rights. The mount then attaches again. */
static bool is_comparable(const struct view_check *view)
{
    return !view->cluster->outcome->failed && !view->cluster->may_fork &&
           (!view->limited || view->granted_zxid != view->mount->position);
}

/* --- one name --- */

static bool same_locks(const struct state *tree, const struct state *mirror, uint64_t id)
{
    struct lock_walk seen = {.id = id}, real = {.id = id};
    struct lock_info its, info;
    while (state_lock_next(mirror, &real, &info))
        if (!state_lock_next(tree, &seen, &its) || its.lock != info.lock || its.session != info.session ||
            its.granted_zxid != info.granted_zxid || its.start != info.start || its.end != info.end)
            return false;
    return !state_lock_next(tree, &seen, &its);
}

static bool same_attributes(const struct node_stat *a, const struct node_stat *b)
{
    return a->id == b->id && a->kind == b->kind && a->mode == b->mode && a->uid == b->uid && a->gid == b->gid;
}

static bool same_history(const struct node_stat *a, const struct node_stat *b)
{
    return a->names == b->names && a->version == b->version && a->cversion == b->cversion &&
           a->aversion == b->aversion && a->mzxid == b->mzxid && a->pzxid == b->pzxid &&
           a->change_zxid == b->change_zxid && a->mtime_ns == b->mtime_ns && a->ctime_ns == b->ctime_ns &&
           a->ephemeral_owner == b->ephemeral_owner && a->unborn_of == b->unborn_of && a->ttl_ms == b->ttl_ms &&
           a->container == b->container && a->size == b->size && a->children == b->children &&
           a->rewrites == b->rewrites;
}

/* A view does not receive the times and counts of a partial directory, because those change with the names. */
static void compare_content(struct view_check *view, const struct node *seen, const struct node *real)
{
    struct node_stat its, stat;
    node_stat(seen, &its);
    node_stat(real, &stat);
    if (!same_attributes(&its, &stat))
        differs(view, "View", real, "has another mode or owner");
    if (node_is_partial(seen))
        return;
    for (const struct node *name = node_first_child(real); name && its.children != stat.children;
         name = node_next_sibling(name))
        if (!state_entry(mount_tree(view->mount), node_own_id(name)))
            differs(view, "View", name, "is missing from a listed directory");
    if (!same_history(&its, &stat))
        differs(view, "View", real, "has other versions, times or sizes");
    if (data_hash(node_data(seen)) != data_hash(node_data(real)) || !bytes_equal(node_xattrs(seen), node_xattrs(real)))
        differs(view, "View", real, "has another content or other extended attributes");
    if (data_is_absent(node_data(seen)) &&
        !(view->mount->content_at_open && (view->cluster->had_large_directory || view->dropped)))
        differs(view, "View", real, "has come without its content for no reason");
    if (!same_locks(mount_tree(view->mount), view->mirror, stat.id))
        differs(view, "View", real, "has other locks");
}

static void compare_readable(struct view_check *view, const struct node *seen, const struct node *real)
{
    struct node_stat stat;
    node_stat(seen, &stat);
    if (view_may_read(view, real))
        compare_content(view, seen, real);
    else if (stat.kind == KIND_FILE && node_data(seen))
        differs(view, "View", real, "has content that may not be read");
}

static void compare_name(struct view_check *view, const struct node *seen)
{
    const struct node *real = state_entry(view->mirror, node_own_id(seen));
    if (node_own_id(seen) == VIEW_SHELF_ID)
        return;
    const bool has_place = node_parent_id(seen) != VIEW_SHELF_ID; /* A file's first name may be hidden. */
    if (!real)
        differs(view, "View", seen, "is gone from the tree");
    else if (has_place &&
             (node_parent_id(seen) != node_parent_id(real) || !bytes_equal(node_name(seen), node_name(real))))
        differs(view, "View", seen, "has another place in the tree");
    else if (has_place && view->limited && !may_know_name(view->mirror, view->principal, real))
        differs(view, "View", real, "is outside the grants");
    else
        compare_readable(view, seen, real);
}

/* --- the view --- */

void compare_held(struct view_check *view, const struct view_ask *ask)
{
    const struct node *seen = state_node(mount_tree(view->mount), ask->id);
    /* A subscription to content lasts only as long as the view has the file. */
    if (!seen && ask->kind == SUBSCRIBE_CONTENT)
        return;
    if (is_comparable(view) && (!seen || (ask->kind == SUBSCRIBE_NAMES && node_is_partial(seen))))
        differs(view, "View", state_node(view->mirror, ask->id), seen ? "is held but partial" : "is held but missing");
    else if (is_comparable(view) && ask->kind == SUBSCRIBE_CONTENT && data_is_absent(node_data(seen)))
        differs(view, "View", seen, "is held but has no content");
}

void compare_all(struct view_check *view)
{
    const struct state *tree = mount_tree(view->mount);
    const struct node *seen;
    for (uint64_t cursor = 0; is_comparable(view) && (seen = state_each_name(tree, &cursor)) != NULL;)
        compare_name(view, seen);
    for (const struct view_ask *ask = view->asks; ask < view->asks + VIEW_ASKS; ask++)
        if (ask->valid && !ask->waiting)
            compare_held(view, ask);
}

void view_compare_changed(struct view_check *view, const struct changes *changes)
{
    const struct state *tree = mount_tree(view->mount);
    for (size_t i = 0; i < changes->count && is_comparable(view); i++) {
        const struct change *change = &changes->list[i];
        const uint64_t ids[] = {change->id, change->name_id, change->parent, change->to_parent};
        for (size_t k = 0; k < sizeof ids / sizeof *ids; k++)
            if (ids[k] != 0 && state_entry(tree, ids[k]))
                compare_name(view, state_entry(tree, ids[k]));
    }
}

/* --- kept paths --- */

/* Below a directory that may not be listed, only the granted directories can be found. */
static void compare_below(struct view_check *view, const struct node *real)
{
    const struct node *seen = state_entry(mount_tree(view->mount), node_own_id(real)), *granted;
    if (view_may_read(view, real)) {
        if (!seen || node_is_partial(seen))
            differs(view, "Kept", real, seen ? "is kept but partial" : "is kept but missing");
        else if (data_is_absent(node_data(seen)))
            differs(view, "Kept", real, "is kept but has no content");
        for (const struct node *child = node_first_child(real); child; child = node_next_sibling(child))
            compare_below(view, child);
        return;
    }
    for (uint32_t index = 0; (granted = principal_next_grant(view->mirror, view->principal, real, &index));)
        if (granted != real)
            compare_below(view, granted);
}

/* A mount finds no name in a directory that it may not list, unless the name leads to a grant. */
static bool can_be_found(const struct view_check *view, const struct node *node)
{
    const struct node *parent = node_parent(view->mirror, node);
    uint32_t index = 0;
    return !parent ||
           ((view_may_read(view, parent) || principal_next_grant(view->mirror, view->principal, node, &index)) &&
            can_be_found(view, parent));
}

void compare_kept(struct view_check *view)
{
    int code;
    for (const char *const *path = view->mount->keep; path && *path && is_comparable(view); path++) {
        const struct node *real = state_find(view->mirror, (struct where){ROOT_ID, bytes_of_text(*path)}, &code);
        if (real && can_be_found(view, real))
            compare_below(view, real);
    }
}
