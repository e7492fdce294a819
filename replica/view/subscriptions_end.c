/* subscriptions_end.c - ends the holds that a mount no longer needs: see subscriptions.h. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/view/subscriptions_internal.h"

/* --- a whole tree --- */

static void set_kind(struct holds *holds, struct hold *hold, enum hold_kind kind)
{
    holds->all -= hold->kind == HOLD_ALL;
    hold->kind = kind;
}

/* Returns the first directory from `name` on that has no HOLD_ALL of its own, or NULL. */
static const struct node *next_covered(const struct holder *holder, const struct node *name)
{
    for (; name; name = node_next_sibling(name)) {
        const struct hold *hold = hold_find(holder, node_own_id(name));
        if (node_has_names(name) && !(hold && hold->kind == HOLD_ALL))
            return name;
    }
    return NULL;
}

/* Steps through the directories below `top` that only its hold covers. Returns NULL at the end. */
static const struct node *next_below(const struct holder *holder, const struct state *state, const struct node *top,
                                     const struct node *at)
{
    const struct node *next = next_covered(holder, node_first_child(at));
    for (; !next && at != top; at = node_parent(state, at))
        next = next_covered(holder, node_next_sibling(at));
    return next;
}

static bool lists_a_tree(const struct holder *holder)
{
    const struct job *job = holder->jobs;
    while (job && job->kind != HOLD_ALL)
        job = job->next;
    return job;
}

/* The hold stays as it is while the view may lack a part of the tree. With a fixed user, that is always possible. */
void holder_unkeep(struct holds *holds, struct holder *holder, const struct state *state, uint64_t id)
{
    const struct node *top = state_node(state, id), *at = top;
    struct hold *hold = hold_find(holder, id);
    size_t count = holder->count;
    if (!hold || hold->kind != HOLD_ALL)
        return;
    hold->keeps = false;
    if (holder_is_user(holder, state) || lists_a_tree(holder) ||
        holder_covers(holds, state, holder, node_parent(state, top)))
        return;
    while (count < LIMIT_HOLDS / 2 && (at = next_below(holder, state, top, at)))
        count++;
    if (at)
        return;
    for (at = top; (at = next_below(holder, state, top, at));)
        hold_add(holds, holder, node_own_id(at), HOLD_NAMES);
    set_kind(holds, hold, HOLD_NAMES);
}

/* --- one directory or znode --- */

/*
 * Returns the ids of the children that keep their own holds when a directory's hold ends. The caller frees the array.
 */
static uint64_t *keep_children(struct holds *holds, struct holder *holder, const struct state *state,
                               const struct node *directory, size_t *count)
{
    size_t capacity = 16;
    uint64_t *ids = mem_alloc(capacity * sizeof *ids);
    *count = 0;
    for (const struct node *child = node_first_child(directory); child; child = node_next_sibling(child)) {
        const uint64_t id = node_own_id(child);
        if (holder_sees_elsewhere(holds, state, holder, child))
            hold_add(holds, holder, id, HOLD_NODE);
        if (!hold_find(holder, id)) {
            holder_forget_file(holder, id);
            continue;
        }
        ids = mem_reserve(ids, &capacity, *count + 1, sizeof *ids);
        ids[(*count)++] = id;
    }
    return ids;
}

/* Returns whether the node leads through an unreadable directory to a grant. The mount was told that such names are all
 * the directory has, so it would never ask for the node again. */
static bool is_passage(const struct state *state, const struct holder *holder, const struct node *node)
{
    const struct node *above = node_parent(state, node);
    return above && holder_may_not_read(holder, state, above) && holder_is_on_way(holder, state, node);
}

/* The root, and a directory above another held node, stay known to the mount. */
void holder_let_go(struct holds *holds, struct holder *holder, const struct state *state, uint64_t id)
{
    const struct node *node = state_node(state, id), *above = node ? node_parent(state, node) : NULL;
    struct hold *hold = hold_find(holder, id);
    size_t count = 0;
    if (!hold || !node || hold->keeps || holder->must_restart)
        return;
    holder_unkeep(holds, holder, state, id); /* A tree that has moved out of a HOLD_ALL has a HOLD_ALL of its own. */
    if (hold->kind == HOLD_ALL)
        return;
    if (holder_covers(holds, state, holder, node)) {
        if (!holder_is_user(holder, state)) /* With a fixed user, this hold may be the only way to the node. */
            hold_remove(holds, hold);
        return;
    }
    bool names = hold->kind == HOLD_NAMES;
    holder_note_unheld(holder, id);
    set_kind(holds, hold, HOLD_NODE);
    uint64_t *kept = keep_children(holds, holder, state, node, &count);
    if (names && !HOLDS_BUG(LET_GO))
        view_write_left(holder_step(holds, holder), id, kept, count);
    free(kept);
    count += !above || holder_sees_elsewhere(holds, state, holder, node) || is_passage(state, holder, node);
    if (!count)
        hold_remove(holds, hold);
    if (!count && !holder_told_below(holds, state, holder, above)) {
        view_write_id(holder_step(holds, holder), VIEW_GONE, id);
        holder_forget_file(holder, id);
    }
    holds_end_steps(holds, state, 0, 0);
}
