/* What differs between two trees. Names keep their ids, so a rename is found by id; the order of moves, deletions and
 * creations is diff_order.c's. */

#include <stdlib.h>

#include "fs/client/diff/diff.h"
#include "fs/client/diff/diff_internal.h"
#include "replica/state/apply/changes.h"
#include "replica/state/view.h"

/* --- places --- */

static void find_gone_and_moved(struct mirror *mirror)
{
    const struct node *node, *now;
    struct node_stat was, is;
    for (uint64_t cursor = 0; (node = state_each_name(mirror->before, &cursor)) != NULL;) {
        node_stat(node, &was);
        now = state_named(mirror->after, node_name_id(node));
        if (now != NULL)
            node_stat(now, &is);
        if (now == NULL || is.parent != was.parent || !bytes_equal(node_name(node), node_name(now)))
            mirror_add(mirror, node_name_id(node));
    }
}

static void find_new(struct mirror *mirror)
{
    const struct node *node;
    for (uint64_t cursor = 0; (node = state_each_name(mirror->after, &cursor)) != NULL;)
        if (state_named(mirror->before, node_name_id(node)) == NULL)
            mirror_add(mirror, node_name_id(node));
}

/* --- content --- */

static bool same_xattrs(const struct node *a, const struct node *b)
{
    struct bytes name_a, name_b, value_a, value_b;
    for (size_t i = 0;; i++) {
        bool more_a = node_xattr_at(a, i, &name_a, &value_a), more_b = node_xattr_at(b, i, &name_b, &value_b);
        if (!more_a || !more_b)
            return more_a == more_b;
        if (!bytes_equal(name_a, name_b) || !bytes_equal(value_a, value_b))
            return false;
    }
}

/* Each change of the znode itself moves change_zxid. */
static void compare(const struct node *before, const struct node *after, struct changes *changes)
{
    struct node_stat was, is;
    node_stat(before, &was);
    node_stat(after, &is);
    if (was.change_zxid == is.change_zxid)
        return;
    if (was.unborn_of != 0 && is.unborn_of == 0)
        changes_add(changes, CHANGE_CREATE, after)->birth = true;
    if (was.mzxid != is.mzxid) /* The version alone also grows by a rename, which is told as such. */
        changes_add(changes, CHANGE_DATA, after);
    if (was.aversion != is.aversion || was.ephemeral_owner != is.ephemeral_owner || was.ttl_ms != is.ttl_ms ||
        was.container != is.container || !same_xattrs(before, after))
        changes_add(changes, CHANGE_ATTR, after);
    if (was.max_bytes != is.max_bytes || was.max_nodes != is.max_nodes ||
        !bytes_equal(node_policy(before), node_policy(after)))
        changes_add(changes, CHANGE_META, after);
}

/* A name that is created again needs no report of other changes, but the file's remaining names do. */
static bool are_all_names_anew(const struct mirror *mirror, const struct node *name)
{
    while (name != NULL && mirror_made_anew(mirror, node_name_id(name)))
        name = node_next_name(name);
    return name == NULL;
}

static void compare_all(struct mirror *mirror)
{
    const struct node *node;
    struct node_stat stat;
    for (uint64_t cursor = 0; (node = state_each_node(mirror->before, &cursor)) != NULL;) {
        node_stat(node, &stat);
        const struct node *now = state_node(mirror->after, stat.id);
        if (now != NULL && !are_all_names_anew(mirror, node))
            compare(node, now, mirror->changes);
    }
}

/* --- sessions --- */

static void compare_sessions(const struct state *before, const struct state *after, struct changes *changes)
{
    struct session_info info;
    for (uint64_t id = 0; state_next_session(before, &id, &info);)
        if (!state_session(after, info.id, &info))
            changes_add_nameless(changes, CHANGE_SESSION_CLOSE, id);
    for (uint64_t id = 0; state_next_session(after, &id, &info);)
        if (!state_session(before, info.id, &info))
            changes_add_nameless(changes, CHANGE_SESSION_OPEN, id);
}

/* --- the shelf of a view --- */

/* Returns false if the change concerns only names in the shelf, which nobody sees. */
static bool hide_shelf(const void *after, struct change *change)
{
    const bool from = change->parent == VIEW_SHELF_ID, to = change->to_parent == VIEW_SHELF_ID;
    const struct node *other = from ? state_node(after, change->id) : NULL;
    if (change->kind == CHANGE_RENAME && from && !to) {
        free(change->name);
        *change = (struct change){.kind = CHANGE_CREATE,
                                  .node_kind = change->node_kind,
                                  .id = change->id,
                                  .name_id = change->name_id,
                                  .parent = change->to_parent,
                                  .name = change->to_name};
        return true;
    }
    if (to) {
        free(change->to_name);
        change->kind = change->kind == CHANGE_RENAME ? CHANGE_DELETE : change->kind;
        change->to_parent = 0;
        change->to_name = NULL;
        change->linked = true;
    }
    if (other == NULL || node_next_name(other) == NULL || (change->kind != CHANGE_DATA && change->kind != CHANGE_ATTR))
        return !from && change->id != VIEW_SHELF_ID;
    other = node_next_name(other);
    free(change->name);
    change->name = changes_name(node_name(other));
    change->name_id = node_name_id(other);
    change->parent = node_parent_id(other);
    return true;
}

void state_diff(const struct state *before, const struct state *after, struct changes *changes)
{
    struct mirror mirror = {.before = before, .after = after, .changes = changes};
    changes_clear(changes);
    changes->is_difference = true;
    changes->zxid = state_zxid(after);
    changes->session = 0;
    changes->number = 0;
    find_gone_and_moved(&mirror);
    find_new(&mirror);
    mirror_carry_out(&mirror);
    compare_all(&mirror);
    changes_filter(changes, hide_shelf, after);
    compare_sessions(before, after, changes);
    mirror_free(&mirror);
}
