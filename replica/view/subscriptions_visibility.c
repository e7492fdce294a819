/* subscriptions_visibility.c - what a subscriber with a limited key may know of the tree and of its changes: see
 * subscriptions.h. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/state/apply/changes.h"
#include "replica/view/subscriptions_internal.h"

/* --- nodes --- */

bool subscriber_may_not_read(const struct subscriber *subscriber, const struct state *state, const struct node *node)
{
    return subscriber->limited && !principal_may_read(state, subscriber->principal, node);
}

bool subscriber_is_user(const struct subscriber *subscriber, const struct state *state)
{
    struct principal_info info;
    return subscriber->limited && state_principal(state, subscriber->principal, &info) && info.fixed;
}

/* Only a file's content is withheld: a subscriber that sees a symbolic link may know its target. */
bool subscriber_withholds(const struct subscriber *subscriber, const struct state *state, const struct node *file)
{
    struct node_stat stat;
    if (!subscriber_may_not_read(subscriber, state, file))
        return false;
    node_stat(file, &stat);
    return stat.kind == KIND_FILE;
}

bool subscriber_is_on_way(const struct subscriber *subscriber, const struct state *state, const struct node *node)
{
    uint32_t index = 0;
    return node_has_names(node) && principal_next_grant(state, subscriber->principal, node, &index);
}

bool find_present_directory(const void *state, uint64_t id, struct directory_place *place)
{
    const struct node *directory = state_node(state, id);
    if (directory)
        directory_place_of(directory, place);
    return directory;
}

static unsigned rights_now(const struct subscriber *subscriber, const struct state *state, uint64_t directory)
{
    return principal_directory_rights(state, subscriber->principal, directory, find_present_directory, state);
}

/* Returns the first of a file's names that is in a directory which the subscriber may list, or NULL. */
static const struct node *listed_name(const struct subscriber *subscriber, const struct state *state,
                                      const struct node *name)
{
    while (name && (rights_now(subscriber, state, node_parent_id(name)) & DIRECTORY_LIST) == 0)
        name = node_next_name(name);
    return name;
}

enum visibility subscriber_visibility(const struct subscriber *subscriber, const struct state *state,
                                      const struct node *node, bool by_id)
{
    if (!subscriber->limited || !node_parent_id(node) || VIEW_BUG(NO_BORDER))
        return VISIBLE_IN_PLACE;
    const unsigned rights = rights_now(subscriber, state, node_parent_id(node));
    if ((rights & DIRECTORY_LIST) != 0 || subscriber_is_on_way(subscriber, state, node))
        return VISIBLE_IN_PLACE;
    if (node_is_hard_link(node))
        return INVISIBLE;
    if (by_id && (rights & DIRECTORY_SEARCH) != 0)
        return VISIBLE_IN_PLACE;
    const bool has_other = node_next_name(node) && !subscriber_may_not_read(subscriber, state, node);
    return has_other || listed_name(subscriber, state, node) ? VISIBLE_ON_SHELF : INVISIBLE;
}

/* --- changes --- */

size_t changes_together(const struct changes *changes, size_t index)
{
    const struct change *change = &changes->list[index];
    return (change->exchange || change->replaced) && index + 1 < changes->count ? 2 : 1;
}

/* The context for filtering the changes of one entry for one subscriber. */
struct look {
    const struct subscriber *subscriber;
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
    const uint64_t principal = look->subscriber->principal;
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
    for (uint32_t i = 0; state_principal(look->state, look->subscriber->principal, &info) && i < info.grant_count;
         i++) {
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
    const bool renames = change->kind == CHANGE_RENAME;
    bool comes = change->kind == CHANGE_CREATE || (renames && !leaves), goes = renames && leaves;
    for (const struct change *other = look->entry->list; other < look->entry->list + look->entry->count; other++) {
        if (other->id != change->id)
            continue;
        comes |= other < change && (other->kind == CHANGE_RENAME || other->kind == CHANGE_CREATE);
        goes |= other > change && other->kind == CHANGE_RENAME;
    }
    return comes && goes;
}

static bool sees_name(const struct look *look, const struct change *change, uint64_t directory, bool leaves)
{
    const struct node *node = state_node(look->state, change->id);
    const unsigned rights = rights_of(look, directory, leaves);
    if (!directory || (rights & DIRECTORY_LIST) != 0 || VIEW_BUG(NO_BORDER))
        return true;
    if ((rights & DIRECTORY_SEARCH) != 0 && change->name_id == change->id &&
        subscription_find(look->subscriber, change->id))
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

/* Returns whether the subscriber still sees a file after one of its names has gone. */
static bool lives_on(const struct look *look, const struct change *change)
{
    const struct node *file = state_node(look->state, change->id);
    if (!file)
        return change->linked;
    return change->node_kind != KIND_DIRECTORY && listed_name(look->subscriber, look->state, file);
}

/* A move to an invisible place is shown as a removal. */
static void show_going(const struct look *look, const struct change *change)
{
    struct change *shown = changes_add_copy(look->shown, change);
    drop_second_name(shown);
    shown->kind = CHANGE_DELETE;
    shown->replaced = false;
    shown->hidden = change->kind == CHANGE_RENAME || change->linked;
    shown->linked = shown->hidden && lives_on(look, change);
}

/* A move from an invisible place is shown as a creation. */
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
    const struct node *name = listed_name(look->subscriber, look->state, state_node(look->state, change->id));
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

/* Handles one rename, a rename with the removal that it causes, or the two renames of an exchange. Unless all their
 * names are visible, the removals are sent first, because a creation may need the name. */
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

void subscriber_show_change(const struct subscriber *subscriber, const struct state *state,
                            const struct moments *moments, const struct changes *changes, size_t index,
                            struct changes *shown)
{
    const struct look look = {subscriber, state, moments, shown, changes};
    const struct change *change = &changes->list[index];
    const size_t count = changes_together(changes, index);
    if (!subscriber->limited)
        for (size_t i = 0; i < count; i++)
            changes_add_copy(shown, &change[i]);
    else if (count == 2 || change->kind == CHANGE_RENAME)
        show_renames(&look, change, count);
    else
        show_plain(&look, change);
}

/* --- what becomes visible --- */

static bool is_placed_now(const struct subscriptions *subscriptions, const struct node *name)
{
    const struct touched *touched = touches_find(&subscriptions->touches, node_own_id(name));
    return touched && (!touched->was || touched->placed);
}

/*
 * Names that the entry itself has created are skipped, since they have changes of their own. The depth of the recursion
 * is at most LIMIT_DEPTH.
 */
static void reveal_below(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state,
                         const struct node *directory)
{
    if (subscriber_may_not_read(subscriber, state, directory))
        return;
    for (const struct node *name = node_first_child(directory); name; name = node_next_sibling(name)) {
        if (is_placed_now(subscriptions, name))
            continue;
        changes_clear(&subscriptions->shown);
        view_write_change(subscriber_step(subscriptions, subscriber),
                          changes_add(&subscriptions->shown, CHANGE_CREATE, name));
        if (node_has_names(name))
            reveal_below(subscriptions, subscriber, state, name);
    }
}

void subscriber_reveal(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state)
{
    const struct node *come[2]; /* An exchange brings two at most. */
    size_t count = 0;
    for (size_t i = 0; i < subscriptions->shown.count && count < 2; i++) {
        const struct change *change = &subscriptions->shown.list[i];
        const struct touched *touched = touches_find(&subscriptions->touches, change->id);
        const struct node *node = change->kind == CHANGE_CREATE ? state_node(state, change->id) : NULL;
        if (node && node_has_names(node) && touched && touched->was &&
            subscriber_covers(subscriptions, state, subscriber, node))
            come[count++] = node;
    }
    for (size_t i = 0; i < count; i++)
        reveal_below(subscriptions, subscriber, state, come[i]);
    changes_clear(&subscriptions->shown);
}

/* --- what becomes invisible --- */

static void drop_node(struct subscriptions *subscriptions, struct subscriber *subscriber, uint64_t id)
{
    struct subscription *subscription = subscription_find(subscriber, id);
    if (subscription)
        subscription_remove(subscriptions, subscription);
    subscriber_forget_file(subscriber, id);
    subscriber_note_unsubscribed(subscriber, id);
}

/* Hides one name of a file. The file may be open, so it stays in the view if the subscriber may use another of its
 * names. */
static void hide_file_name(struct subscriptions *subscriptions, struct subscriber *subscriber,
                           const struct state *state, const struct node *name)
{
    const struct node *file = node_znode(name);
    const uint64_t id = node_own_id(file);
    const enum visibility visibility =
        subscriber_visibility(subscriber, state, file, subscription_find(subscriber, id));
    if (name != file && visibility != INVISIBLE)
        return;
    if (visibility == VISIBLE_ON_SHELF) {
        subscription_add(subscriptions, subscriber, id, SUBSCRIBE_NODE);
        subscriber_write_file(subscriptions, subscriber, state, file, NULL);
        return;
    }
    /* A file on the shelf does not leave the view with its directory. */
    const struct subscription *subscription = subscription_find(subscriber, id);
    if (subscription && (name != file || subscription->prev_indirect))
        view_write_id(subscriber_step(subscriptions, subscriber), VIEW_GONE, id);
    drop_node(subscriptions, subscriber, id);
}

static void write_removal(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state,
                          const struct node *name)
{
    changes_clear(&subscriptions->shown);
    struct change *change = changes_add(&subscriptions->shown, CHANGE_DELETE, name);
    change->hidden = true;
    change->linked = !node_has_names(name) && listed_name(subscriber, state, node_znode(name));
    view_write_change(subscriber_step(subscriptions, subscriber), change);
}

/* Reports the removal of each name below, from the leaves up, because the mount may have one of them open. The depth of
 * the recursion is at most LIMIT_DEPTH. */
static void hide_below(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state,
                       const struct moments *moments, const struct node *node, bool covered)
{
    const uint64_t id = node_own_id(node);
    const struct subscription *subscription = subscription_find(subscriber, id);
    if (!node_has_names(node)) {
        hide_file_name(subscriptions, subscriber, state, node);
        return;
    }
    covered |= subscription && subscription->kind == SUBSCRIBE_ALL;
    const unsigned rights =
        principal_directory_rights(state, subscriber->principal, id, moments->find, moments->before);
    const bool may_list = (rights & DIRECTORY_LIST) != 0;
    const bool listed = (covered || (subscription && subscription->kind == SUBSCRIBE_NAMES)) && may_list;
    for (const struct node *child = subscription || listed || subscriptions->indirect ? node_first_child(node) : NULL;
         child; child = node_next_sibling(child)) {
        /* The mount may watch a file that it has found under another name, which has gone since. */
        const bool has_file = may_list && subscription_find(subscriber, node_own_id(node_znode(child)));
        if (is_placed_now(subscriptions, child) ||
            (!listed && !has_file && !subscription_find(subscriber, node_own_id(child))))
            continue;
        const bool had_name = listed || has_file || (!node_next_name(child) && rights != 0);
        hide_below(subscriptions, subscriber, state, moments, child, covered);
        if (had_name)
            write_removal(subscriptions, subscriber, state, child);
    }
    drop_node(subscriptions, subscriber, id);
}

void subscriber_hide(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state,
                     const struct moments *moments, const struct node *node, bool covered)
{
    hide_below(subscriptions, subscriber, state, moments, node, covered);
    view_write_id(subscriber_step(subscriptions, subscriber), VIEW_GONE, node_own_id(node));
}

/* --- files that are readable through another hard link --- */

void subscriber_note_indirect(struct subscriptions *subscriptions, struct subscriber *subscriber,
                              const struct state *state, const struct node *file, bool withheld)
{
    if (!subscriber->limited || !node_next_name(file) ||
        (rights_now(subscriber, state, node_parent_id(file)) & DIRECTORY_SEARCH) != 0)
        return;
    subscription_add(subscriptions, subscriber, node_own_id(file), SUBSCRIBE_NODE);
    struct subscription *subscription = subscription_find(subscriber, node_own_id(file));
    subscription->withheld = withheld;
    if (!subscription->prev_indirect)
        DL_APPEND2(subscriptions->indirect, subscription, prev_indirect, next_indirect);
}

static void check_indirect(struct subscriptions *subscriptions, const struct state *state,
                           struct subscription *subscription)
{
    struct subscriber *subscriber = subscription->subscriber;
    const struct node *file = state_node(state, subscription->id);
    if (!file || subscriber->must_restart)
        return;
    const enum visibility visibility = subscriber_visibility(subscriber, state, file, true);
    if (visibility == INVISIBLE) {
        view_write_id(subscriber_step(subscriptions, subscriber), VIEW_GONE, subscription->id);
        drop_node(subscriptions, subscriber, subscription->id);
    } else if (subscription->withheld != subscriber_withholds(subscriber, state, file)) {
        subscription->withheld = !subscription->withheld;
        subscriber_add_place(subscriptions, subscriber, state, file);
        subscriber_write_file(subscriptions, subscriber, state, file, NULL);
    }
}

void subscriptions_check_indirect(struct subscriptions *subscriptions, const struct state *state)
{
    bool changed = false;
    for (size_t i = 0; subscriptions->indirect && i < subscriptions->touches.count; i++)
        changed |= changes_reach(&subscriptions->touches.list[i]);
    for (struct subscription *subscription = changed ? subscriptions->indirect : NULL, *next; subscription;
         subscription = next) {
        next = subscription->next_indirect;
        check_indirect(subscriptions, state, subscription);
    }
}

/* --- what cannot be sent as a step --- */

static bool is_granted(const struct subscriber *subscriber, const struct state *state, uint64_t id)
{
    struct principal_info info;
    bool granted = false;
    for (uint32_t i = 0; state_principal(state, subscriber->principal, &info) && i < info.grant_count && !granted; i++)
        granted = info.grants[i].id == id;
    return granted;
}

bool subscriber_is_upset_by(const struct subscriber *subscriber, const struct state *state,
                            const struct moments *moments, const struct touched *touched)
{
    if (!subscriber->limited)
        return false;
    if (!touched->is)
        return is_granted(subscriber, state, touched->id);
    const struct node *directory = state_node(state, touched->id);
    const uint64_t principal = subscriber->principal;
    const unsigned from = principal_directory_rights(state, principal, touched->from, moments->find, moments->before);
    const unsigned to = rights_now(subscriber, state, touched->to);
    const unsigned had = principal_directory_rights(state, principal, touched->id, moments->find, moments->before);
    const unsigned has = rights_now(subscriber, state, touched->id);
    const bool on_way = subscriber_is_on_way(subscriber, state, directory);
    if (on_way && touched->from != touched->to && (from & to & DIRECTORY_LIST) == 0)
        return true;
    struct node_stat stat;
    node_stat(directory, &stat);
    if (from == 0 && to != 0 && stat.subtree_nodes > LIMIT_MISSED_CHANGES &&
        subscriber_covers(subscriber->home, state, subscriber, directory))
        return true; /* One step cannot hold a creation for each of these names. */
    const bool stays_visible = on_way || (from != 0 && to != 0);
    return stays_visible && had != has;
}
