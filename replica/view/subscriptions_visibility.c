/* subscriptions_visibility.c - what a holder with a limited key may know of the tree and of its changes: see
 * subscriptions.h. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/view/subscriptions_internal.h"

/* --- nodes --- */

bool holder_may_not_read(const struct holder *holder, const struct state *state, const struct node *node)
{
    return holder->limited && !principal_may_read(state, holder->principal, node);
}

bool holder_is_user(const struct holder *holder, const struct state *state)
{
    struct principal_info info;
    return holder->limited && state_principal(state, holder->principal, &info) && info.fixed;
}

/* Only a file's content is withheld: a holder that sees a symbolic link may know its target. */
bool holder_withholds(const struct holder *holder, const struct state *state, const struct node *file)
{
    struct node_stat stat;
    if (!holder_may_not_read(holder, state, file))
        return false;
    node_stat(file, &stat);
    return stat.kind == KIND_FILE;
}

bool holder_is_on_way(const struct holder *holder, const struct state *state, const struct node *node)
{
    uint32_t index = 0;
    return node_has_names(node) && principal_next_grant(state, holder->principal, node, &index);
}

bool find_present_directory(const void *state, uint64_t id, struct directory_place *place)
{
    const struct node *directory = state_node(state, id);
    if (directory)
        directory_place_of(directory, place);
    return directory;
}

static unsigned rights_now(const struct holder *holder, const struct state *state, uint64_t directory)
{
    return principal_directory_rights(state, holder->principal, directory, find_present_directory, state);
}

/* Returns the first of a file's names that is in a directory which the holder may list, or NULL. */
static const struct node *listed_name(const struct holder *holder, const struct state *state, const struct node *name)
{
    while (name && (rights_now(holder, state, node_parent_id(name)) & DIRECTORY_LIST) == 0)
        name = node_next_name(name);
    return name;
}

enum sight holder_sight(const struct holder *holder, const struct state *state, const struct node *node, bool by_id)
{
    if (!holder->limited || !node_parent_id(node) || HOLDS_BUG(NO_BORDER))
        return SIGHT_PLACE;
    const unsigned rights = rights_now(holder, state, node_parent_id(node));
    if ((rights & DIRECTORY_LIST) != 0 || holder_is_on_way(holder, state, node))
        return SIGHT_PLACE;
    if (node_is_further(node))
        return SIGHT_NONE;
    if (by_id && (rights & DIRECTORY_SEARCH) != 0)
        return SIGHT_PLACE;
    const bool has_other = node_next_name(node) && !holder_may_not_read(holder, state, node);
    return has_other || listed_name(holder, state, node) ? SIGHT_SHELF : SIGHT_NONE;
}

/* --- changes --- */

size_t changes_together(const struct changes *changes, size_t index)
{
    const struct change *change = &changes->list[index];
    return (change->exchange || change->replaced) && index + 1 < changes->count ? 2 : 1;
}

/* The context for filtering the changes of one entry for one holder. */
struct look {
    const struct holder *holder;
    const struct state *state;
    const struct moments *moments;
    struct changes *shown;
    const struct changes *entry;
};

/*
 * A name that an entry creates is checked with the permissions after the entry. A name that it removes needs those
 * before the entry too. Otherwise a transaction could reveal a name that existed only while its directory was hidden.
 */
static unsigned rights_of(const struct look *look, uint64_t directory, bool leaves)
{
    const struct moments *moments = look->moments;
    const uint64_t principal = look->holder->principal;
    struct directory_place place;
    const bool was = moments->find(moments->before, directory, &place);
    const bool is = moments->find(moments->after, directory, &place);
    unsigned rights = was || is ? DIRECTORY_LIST | DIRECTORY_SEARCH : 0;
    if (is)
        rights &= principal_directory_rights(look->state, principal, directory, moments->find, moments->after);
    if (was && (leaves || !is))
        rights &= principal_directory_rights(look->state, principal, directory, moments->find, moments->before);
    return rights;
}

/* Returns whether a directory was at or above a grant, before the entry or after it. */
static bool was_on_way(const struct look *look, uint64_t id, bool before)
{
    const struct moments *moments = look->moments;
    struct principal_info info;
    for (uint32_t i = 0; state_principal(look->state, look->holder->principal, &info) && i < info.grant_count; i++) {
        struct directory_place place = {.parent = info.grants[i].id};
        while (moments->find(before ? moments->before : moments->after, place.parent, &place))
            if (place.id == id)
                return true;
    }
    return false;
}

/* Returns whether the entry both creates and removes the old name (`leaves`) or the new name of a change. */
static bool is_passing_name(const struct look *look, const struct change *change, bool leaves)
{
    bool earlier = false, later = false;
    for (const struct change *other = look->entry->list; other < look->entry->list + look->entry->count; other++) {
        earlier |= other->kind == CHANGE_RENAME && other->id == change->id && other < change;
        later |= other->kind == CHANGE_RENAME && other->id == change->id && other > change;
    }
    return change->kind == CHANGE_RENAME ? (leaves ? earlier : later) : earlier && later;
}

static bool sees_name(const struct look *look, const struct change *change, uint64_t directory, bool leaves)
{
    const struct node *node = state_node(look->state, change->id);
    const unsigned rights = rights_of(look, directory, leaves);
    if (!directory || (rights & DIRECTORY_LIST) != 0 || HOLDS_BUG(NO_BORDER))
        return true;
    if ((rights & DIRECTORY_SEARCH) != 0 && change->name_id == change->id && hold_find(look->holder, change->id))
        return true;
    const bool stays = change->kind != CHANGE_RENAME || change->parent == change->to_parent;
    return node && stays && node_parent_id(node) == directory && was_on_way(look, change->id, leaves) &&
           !is_passing_name(look, change, leaves);
}

static void drop_second_name(struct change *change)
{
    free(change->to_name);
    change->to_name = NULL;
    change->to_parent = 0;
    change->exchange = false;
}

static void set_name(struct change *change, uint64_t directory, char *name)
{
    free(change->name);
    change->parent = directory;
    change->name = name;
}

/* Returns whether the holder still sees a file after one of its names has gone. */
static bool lives_on(const struct look *look, const struct change *change)
{
    const struct node *file = state_node(look->state, change->id);
    if (!file)
        return change->linked;
    return change->node_kind != KIND_DIRECTORY && listed_name(look->holder, look->state, file);
}

/* A move out of sight is shown as a removal. */
static void show_going(const struct look *look, const struct change *change)
{
    struct change *shown = changes_add_copy(look->shown, change);
    drop_second_name(shown);
    shown->kind = CHANGE_DELETE;
    shown->replaced = false;
    shown->hidden = change->kind == CHANGE_RENAME || change->linked;
    shown->linked = shown->hidden && lives_on(look, change);
}

/* A move into sight is shown as a creation. */
static void show_coming(const struct look *look, const struct change *change)
{
    struct change *shown = changes_add_copy(look->shown, change);
    set_name(shown, change->to_parent, mem_text(change->to_name));
    drop_second_name(shown);
    shown->kind = CHANGE_CREATE;
}

/* A change of content or attributes under a hidden name is shown under another name of the file. */
static void show_elsewhere(const struct look *look, const struct change *change)
{
    const struct node *name = listed_name(look->holder, look->state, state_node(look->state, change->id));
    if (!name || (rights_of(look, node_parent_id(name), false) & DIRECTORY_LIST) == 0)
        return;
    struct change *shown = changes_add_copy(look->shown, change);
    set_name(shown, node_parent_id(name), changes_name(node_name(name)));
    shown->name_id = node_name_id(name);
}

static void show_plain(const struct look *look, const struct change *change)
{
    const bool seen = sees_name(look, change, change->parent, change->kind == CHANGE_DELETE);
    if (seen && change->kind == CHANGE_DELETE) {
        show_going(look, change);
    } else if (seen) {
        struct change *shown = changes_add_copy(look->shown, change);
        if (change->to_name && (rights_of(look, change->to_parent, false) & DIRECTORY_LIST) == 0)
            drop_second_name(shown);
    } else if (change->kind != CHANGE_CREATE && change->kind != CHANGE_DELETE && change->node_kind != KIND_DIRECTORY) {
        show_elsewhere(look, change);
    }
}

/* Takes one rename, a removal and the rename that causes it, or the two renames of an exchange. Unless all of their
 * names are in sight, the removals come first, since a creation may need the name. */
static void show_renames(const struct look *look, const struct change *list, size_t count)
{
    bool from[2], to[2], all = true;
    for (size_t i = 0; i < count; i++) {
        const bool moves = list[i].kind == CHANGE_RENAME;
        from[i] = sees_name(look, &list[i], list[i].parent, true);
        to[i] = moves && sees_name(look, &list[i], list[i].to_parent, false);
        all &= from[i] && (to[i] || !moves);
    }
    for (size_t i = 0; i < count; i++) {
        if (all) {
            struct change *shown = changes_add_copy(look->shown, &list[i]);
            shown->hidden = list[i].linked;
            shown->linked = list[i].linked && lives_on(look, &list[i]);
        } else if (from[i]) {
            show_going(look, &list[i]);
        }
    }
    for (size_t i = 0; i < count && !all; i++)
        if (to[i])
            show_coming(look, &list[i]);
}

void holder_show_change(const struct holder *holder, const struct state *state, const struct moments *moments,
                        const struct changes *changes, size_t index, struct changes *shown)
{
    const struct look look = {holder, state, moments, shown, changes};
    const struct change *change = &changes->list[index];
    const size_t count = changes_together(changes, index);
    if (!holder->limited)
        for (size_t i = 0; i < count; i++)
            changes_add_copy(shown, &change[i]);
    else if (count == 2 || change->kind == CHANGE_RENAME)
        show_renames(&look, change, count);
    else
        show_plain(&look, change);
}

/* --- what comes into sight --- */

static bool is_placed_now(const struct holds *holds, const struct node *name)
{
    const struct touched *touched = touches_find(&holds->touches, node_own_id(name));
    return touched && (!touched->was || touched->placed);
}

/*
 * Names that the entry itself has created are skipped, since they have changes of their own. The depth of the recursion
 * is at most LIMIT_DEPTH.
 */
static void reveal_below(struct holds *holds, struct holder *holder, const struct state *state,
                         const struct node *directory)
{
    if (holder_may_not_read(holder, state, directory))
        return;
    for (const struct node *name = node_first_child(directory); name; name = node_next_sibling(name)) {
        if (is_placed_now(holds, name))
            continue;
        changes_clear(&holds->shown);
        view_write_change(holder_step(holds, holder), changes_add(&holds->shown, CHANGE_CREATE, name));
        if (node_has_names(name))
            reveal_below(holds, holder, state, name);
    }
}

void holder_reveal(struct holds *holds, struct holder *holder, const struct state *state)
{
    const struct node *come[2]; /* An exchange brings two at most. */
    size_t count = 0;
    for (size_t i = 0; i < holds->shown.count && count < 2; i++) {
        const struct change *change = &holds->shown.list[i];
        const struct touched *touched = touches_find(&holds->touches, change->id);
        const struct node *node = change->kind == CHANGE_CREATE ? state_node(state, change->id) : NULL;
        if (node && node_has_names(node) && touched && touched->was && holder_covers(holds, state, holder, node))
            come[count++] = node;
    }
    for (size_t i = 0; i < count; i++)
        reveal_below(holds, holder, state, come[i]);
    changes_clear(&holds->shown);
}

/* --- what goes out of sight --- */

static void drop_node(struct holds *holds, struct holder *holder, uint64_t id)
{
    struct hold *hold = hold_find(holder, id);
    if (hold)
        hold_remove(holds, hold);
    holder_forget_file(holder, id);
    holder_note_unheld(holder, id);
}

/* A file of which one name goes out of sight stays in the view if the holder may use another of its names, since
 * the file may be open. */
static void hide_file_name(struct holds *holds, struct holder *holder, const struct state *state,
                           const struct node *name)
{
    const struct node *file = node_znode(name);
    const uint64_t id = node_own_id(file);
    const enum sight sight = holder_sight(holder, state, file, hold_find(holder, id));
    if (name != file && sight != SIGHT_NONE)
        return;
    if (sight == SIGHT_SHELF) {
        hold_add(holds, holder, id, HOLD_NODE);
        holder_write_file(holds, holder, state, file, NULL);
        return;
    }
    if (name != file && hold_find(holder, id))
        view_write_id(holder_step(holds, holder), VIEW_GONE, id);
    drop_node(holds, holder, id);
}

static void write_removal(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *name)
{
    changes_clear(&holds->shown);
    struct change *change = changes_add(&holds->shown, CHANGE_DELETE, name);
    change->hidden = true;
    change->linked = !node_has_names(name) && listed_name(holder, state, node_znode(name));
    view_write_change(holder_step(holds, holder), change);
}

/* Reports the removal of each name below, from the leaves up, because the mount may have one of them open. The depth of
 * the recursion is at most LIMIT_DEPTH. */
static void hide_below(struct holds *holds, struct holder *holder, const struct state *state,
                       const struct moments *moments, const struct node *node, bool covered)
{
    const uint64_t id = node_own_id(node);
    const struct hold *hold = hold_find(holder, id);
    if (!node_has_names(node)) {
        hide_file_name(holds, holder, state, node);
        return;
    }
    covered |= hold && hold->kind == HOLD_ALL;
    const unsigned rights = principal_directory_rights(state, holder->principal, id, moments->find, moments->before);
    const bool listed = (covered || (hold && hold->kind == HOLD_NAMES)) && (rights & DIRECTORY_LIST) != 0;
    for (const struct node *child = hold || listed ? node_first_child(node) : NULL; child;
         child = node_next_sibling(child)) {
        if (is_placed_now(holds, child) || (!listed && !hold_find(holder, node_own_id(child))))
            continue;
        const bool had_name = listed || (!node_next_name(child) && rights != 0);
        hide_below(holds, holder, state, moments, child, covered);
        if (had_name)
            write_removal(holds, holder, state, child);
    }
    drop_node(holds, holder, id);
}

void holder_hide(struct holds *holds, struct holder *holder, const struct state *state, const struct moments *moments,
                 const struct node *node, bool covered)
{
    hide_below(holds, holder, state, moments, node, covered);
    view_write_id(holder_step(holds, holder), VIEW_GONE, node_own_id(node));
}

/* --- files that are readable through another hard link --- */

void holder_note_indirect(struct holds *holds, struct holder *holder, const struct state *state,
                          const struct node *file, bool withheld)
{
    if (!holder->limited || !node_next_name(file) ||
        (rights_now(holder, state, node_parent_id(file)) & DIRECTORY_SEARCH) != 0)
        return;
    hold_add(holds, holder, node_own_id(file), HOLD_NODE);
    struct hold *hold = hold_find(holder, node_own_id(file));
    hold->withheld = withheld;
    if (!hold->prev_indirect)
        DL_APPEND2(holds->indirect, hold, prev_indirect, next_indirect);
}

static void check_indirect(struct holds *holds, const struct state *state, struct hold *hold)
{
    struct holder *holder = hold->holder;
    const struct node *file = state_node(state, hold->id);
    if (!file || holder->must_restart)
        return;
    const enum sight sight = holder_sight(holder, state, file, true);
    if (sight == SIGHT_NONE) {
        view_write_id(holder_step(holds, holder), VIEW_GONE, hold->id);
        drop_node(holds, holder, hold->id);
    } else if (hold->withheld != holder_withholds(holder, state, file)) {
        hold->withheld = !hold->withheld;
        holder_hold_place(holds, holder, state, file);
        holder_write_file(holds, holder, state, file, NULL);
    }
}

void holds_check_indirect(struct holds *holds, const struct state *state)
{
    bool changed = false;
    for (size_t i = 0; holds->indirect && i < holds->touches.count; i++)
        changed |= changes_reach(&holds->touches.list[i]);
    for (struct hold *hold = changed ? holds->indirect : NULL, *next; hold; hold = next) {
        next = hold->next_indirect;
        check_indirect(holds, state, hold);
    }
}

/* --- what cannot be sent as a step --- */

static bool is_granted(const struct holder *holder, const struct state *state, uint64_t id)
{
    struct principal_info info;
    bool granted = false;
    for (uint32_t i = 0; state_principal(state, holder->principal, &info) && i < info.grant_count && !granted; i++)
        granted = info.grants[i].id == id;
    return granted;
}

bool holder_is_upset_by(const struct holder *holder, const struct state *state, const struct moments *moments,
                        const struct touched *touched)
{
    if (!holder->limited)
        return false;
    if (!touched->is)
        return is_granted(holder, state, touched->id);
    const struct node *directory = state_node(state, touched->id);
    const uint64_t principal = holder->principal;
    const unsigned from = principal_directory_rights(state, principal, touched->from, moments->find, moments->before);
    const unsigned to = rights_now(holder, state, touched->to);
    const unsigned had = principal_directory_rights(state, principal, touched->id, moments->find, moments->before);
    const unsigned has = rights_now(holder, state, touched->id);
    const bool on_way = holder_is_on_way(holder, state, directory);
    if (on_way && touched->from != touched->to && (from & to & DIRECTORY_LIST) == 0)
        return true;
    struct node_stat stat;
    node_stat(directory, &stat);
    if (from == 0 && to != 0 && stat.subtree_nodes > LIMIT_MISSED_CHANGES &&
        holder_covers(holder->home, state, holder, directory))
        return true; /* One step cannot hold a creation for each of these names. */
    const bool stays_in_sight = on_way || (from != 0 && to != 0);
    return stays_in_sight && had != has;
}
