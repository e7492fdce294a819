/*
 * subscriptions_missed.c - keeps the newest changes of the tree, and sends a mount that reconnects those that it
 * missed. See subscriptions.h.
 *
 * Every replica keeps all changes, since a mount may come from another replica. Each entry also keeps the former place
 * of each directory that it moved, removed or gave other modes. Those places show where a directory was at any kept
 * moment. A name is therefore sent only if the mount subscribed to it then, and was allowed to list it then.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/base/memory.h"
#include "proto/base/number.h"
#include "replica/state/apply/changes.h"
#include "replica/state/zk_origin.h"
#include "replica/view/subscriptions_internal.h"

/* One allocation holds the entry, its changes, its places and its names. */
struct past_entry {
    struct past_entry *prev, *next;
    uint64_t zxid, session, number;
    uint32_t change_count, place_count;
    struct change changes[];
};

/* A znode whose changes the mount has missed. */
struct interest {
    uint64_t id;
    enum subscription_kind
        kind;      /* 0: a file that had a name in a subscribed directory, and whose other names do not count */
    bool followed; /* The mount did not request it. It has moved out of what the mount requested. */
    UT_hash_handle hh;
};

/* --- remembering --- */

static struct directory_place *places_of(const struct past_entry *entry)
{
    return (struct directory_place *)(void *)(uintptr_t)(entry->changes + entry->change_count);
}

static size_t name_bytes(const char *name)
{
    return name ? strlen(name) + 1 : 0;
}

static char *copy_name(char **text, const char *name)
{
    char *copy = name ? memcpy(*text, name, name_bytes(name)) : NULL;
    *text += name_bytes(name);
    return copy;
}

static void fill_entry(struct past_entry *entry, const struct changes *changes, const struct touches *touches)
{
    struct change *change = entry->changes;
    struct directory_place *place = places_of(entry);
    char *text = (char *)(place + entry->place_count);
    for (size_t i = 0; i < changes->count; i++) {
        if (!change_is_of_tree(&changes->list[i]))
            continue;
        *change = changes->list[i];
        change->name = copy_name(&text, change->name);
        change->to_name = copy_name(&text, change->to_name);
        change->long_name = NULL;
        change++->access = NULL;
    }
    for (size_t i = 0; i < touches->count; i++)
        if (changes_reach(&touches->list[i]))
            *place++ = touches->list[i].place;
}

static void drop_oldest_entry(struct subscriptions *subscriptions)
{
    struct past_entry *oldest = subscriptions->past;
    DL_DELETE(subscriptions->past, oldest);
    subscriptions->past_changes -= oldest->change_count;
    subscriptions->past_from = oldest->zxid;
    free(oldest);
}

void subscriptions_forget_changes(struct subscriptions *subscriptions)
{
    while (subscriptions->past)
        drop_oldest_entry(subscriptions);
}

/* A gap before `zxid` means that the state was replaced, by a snapshot or after the log was cut. */
static void begin_past_at(struct subscriptions *subscriptions, uint64_t zxid)
{
    subscriptions_forget_changes(subscriptions);
    subscriptions->past_from = subscriptions->past_to = zxid;
}

static void add_entry(struct subscriptions *subscriptions, const struct changes *changes)
{
    const struct touches *touches = &subscriptions->touches;
    size_t count = 0, place_count = 0, text_bytes = 0;
    if (touches->after_zxid != subscriptions->past_to)
        begin_past_at(subscriptions, touches->after_zxid);
    subscriptions->past_to = changes->zxid;
    for (size_t i = 0; i < changes->count; i++) {
        count += change_is_of_tree(&changes->list[i]);
        text_bytes += name_bytes(changes->list[i].name) + name_bytes(changes->list[i].to_name);
    }
    if (count > LIMIT_MISSED_CHANGES)
        begin_past_at(subscriptions, changes->zxid);
    if (count == 0 || count > LIMIT_MISSED_CHANGES)
        return;
    for (size_t i = 0; i < touches->count; i++)
        place_count += changes_reach(&touches->list[i]);
    while (subscriptions->past && subscriptions->past_changes + count > LIMIT_MISSED_CHANGES)
        drop_oldest_entry(subscriptions);
    struct past_entry *entry = mem_alloc(sizeof *entry + count * sizeof *entry->changes +
                                         place_count * sizeof(struct directory_place) + text_bytes);
    *entry = (struct past_entry){.zxid = changes->zxid,
                                 .session = changes->session,
                                 .number = changes->number,
                                 .change_count = (uint32_t)count,
                                 .place_count = (uint32_t)place_count};
    fill_entry(entry, changes, touches);
    DL_APPEND(subscriptions->past, entry);
    subscriptions->past_changes += count;
}

void subscriptions_remember(struct subscriptions *subscriptions, const struct changes *changes)
{
    add_entry(subscriptions, changes);
    touches_clear(&subscriptions->touches);
}

/* --- where directories were --- */

/* A directory's place before the entry `zxid`. */
struct old_place {
    const struct directory_place *place;
    uint64_t zxid;
};

/* The tree after the entry `zxid`. */
struct old_tree {
    const struct state *state;
    struct old_place *places; /* the places of all missed entries, sorted by id and then by zxid */
    size_t count;
    uint64_t zxid;
};

static int compare_old_places(const void *a, const void *b)
{
    const struct old_place *first = a, *second = b;
    const int by_id = number_compare(&first->place->id, &second->place->id);
    return by_id ? by_id : number_compare(&first->zxid, &second->zxid);
}

static struct old_tree index_places(const struct state *state, const struct past_entry *entry)
{
    struct old_tree tree = {.state = state};
    size_t capacity = 0;
    for (; entry; entry = entry->next) {
        tree.places = mem_reserve(tree.places, &capacity, tree.count + entry->place_count, sizeof *tree.places);
        for (uint32_t i = 0; i < entry->place_count; i++)
            tree.places[tree.count++] = (struct old_place){&places_of(entry)[i], entry->zxid};
    }
    if (tree.count > 1)
        qsort(tree.places, tree.count, sizeof *tree.places, compare_old_places);
    return tree;
}

/* The first later entry that changed a directory's place knows where the directory was. Without such an entry the
 * directory is still there. A directory that was made later is found where it was made, which does no harm: no earlier
 * change names it. */
static bool find_old_directory(const void *arg, uint64_t id, struct directory_place *place)
{
    const struct old_tree *tree = arg;
    const struct old_place key = {&(struct directory_place){.id = id}, tree->zxid};
    size_t from = 0, to = tree->count;
    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        if (compare_old_places(&tree->places[middle], &key) <= 0)
            from = middle + 1;
        else
            to = middle;
    }
    if (from == tree->count || tree->places[from].place->id != id)
        return find_present_directory(tree->state, id, place);
    *place = *tree->places[from].place;
    return true;
}

/* --- what the mount subscribed to --- */

static struct interest *find_interest(const struct subscriber *subscriber, uint64_t id)
{
    struct interest *interest;
    HASH_FIND(hh, subscriber->interests, &id, sizeof id, interest);
    return interest;
}

static void add_interest(struct subscriber *subscriber, uint64_t id, enum subscription_kind kind, bool followed)
{
    struct interest *interest = find_interest(subscriber, id);
    if (!interest) {
        interest = mem_new(sizeof *interest);
        *interest = (struct interest){.id = id, .kind = kind, .followed = followed};
        HASH_ADD(hh, subscriber->interests, id, sizeof interest->id, interest);
    }
    interest->followed |= followed && !interest->kind;
    interest->kind = kind > interest->kind ? kind : interest->kind;
}

void subscriber_drop_interests(struct subscriber *subscriber)
{
    struct interest *interest = subscriber->interests;
    HASH_CLEAR(hh, subscriber->interests);
    while (interest) {
        struct interest *next = interest->hh.next;
        free(interest);
        interest = next;
    }
}

int subscriber_ask_missed(struct subscriber *subscriber, uint64_t zxid, const struct subscribe_item *asks, size_t count,
                          uint64_t number)
{
    if (subscriber->asked_missed)
        return ERR_TOO_MANY;
    subscriber->asked_missed = true;
    for (size_t i = 0; i < count; i++)
        if (!asks[i].path.len && (asks[i].kind <= SUBSCRIBE_ALL || asks[i].kind == SUBSCRIBE_KEEP))
            add_interest(subscriber, asks[i].id, asks[i].kind == SUBSCRIBE_KEEP ? SUBSCRIBE_ALL : asks[i].kind, false);
    subscriber_add_job(subscriber, &(struct job){.kind = SUBSCRIBE_MISSED, .id = zxid, .number = number}, false);
    return ERR_OK;
}

/* Returns how the mount subscribed to the names in a directory: by SUBSCRIBE_ALL, by SUBSCRIBE_NAMES, or not (0). */
static enum subscription_kind subscribed_names(const struct subscriber *subscriber, const struct old_tree *tree,
                                               uint64_t directory)
{
    const struct interest *own = find_interest(subscriber, directory);
    struct directory_place place = {.parent = directory};
    while (find_old_directory(tree, place.parent, &place)) {
        const struct interest *interest = find_interest(subscriber, place.id);
        if (interest && interest->kind == SUBSCRIBE_ALL)
            return SUBSCRIBE_ALL;
    }
    return own && own->kind == SUBSCRIBE_NAMES ? SUBSCRIBE_NAMES : 0;
}

static bool takes_name(const struct change *change)
{
    return change->kind == CHANGE_DELETE || change->kind == CHANGE_RENAME;
}

/* Finds the files that were changed under an unsubscribed name while another of their names was subscribed.
 * subscriber_has_file covers the files that still have both names. This function covers those that have lost one. */
static void note_former_names(struct subscriber *subscriber, struct old_tree tree, const struct past_entry *entry)
{
    for (; entry; tree.zxid = entry->zxid, entry = entry->next) {
        for (const struct change *change = entry->changes; change < entry->changes + entry->change_count; change++) {
            if (!takes_name(change) || change->node_kind == KIND_DIRECTORY)
                continue;
            const struct node *rest = change->linked ? state_node(tree.state, change->id) : NULL;
            if (subscribed_names(subscriber, &tree, change->parent) ||
                (rest && subscribed_names(subscriber, &tree, node_parent_id(rest))))
                add_interest(subscriber, change->id, 0, false);
        }
    }
}

/* Returns whether the mount would have been sent a change. As on a live link, a znode that moves out of a subscribed
 * directory gets its own subscription. */
static bool follow_change(struct subscriber *subscriber, const struct old_tree *before, const struct old_tree *after,
                          const struct change *change)
{
    /* The same entry may have moved the directory into a subscription, or out of one. */
    const enum subscription_kind was = subscribed_names(subscriber, before, change->parent);
    const enum subscription_kind from = was ? was : subscribed_names(subscriber, after, change->parent);
    const enum subscription_kind to =
        change->kind == CHANGE_RENAME ? subscribed_names(subscriber, after, change->to_parent) : from;
    const bool is_tree = change->node_kind == KIND_DIRECTORY && from == SUBSCRIBE_ALL;
    if (from && (!to || (is_tree && to != SUBSCRIBE_ALL)))
        add_interest(subscriber, change->id, is_tree ? SUBSCRIBE_ALL : SUBSCRIBE_NODE, true);
    else if (from && change->linked) /* The file has a name that may lie elsewhere. */
        add_interest(subscriber, change->id, SUBSCRIBE_NODE, true);
    const struct interest *interest = find_interest(subscriber, change->id);
    const bool of_name = change->kind == CHANGE_CREATE || takes_name(change);
    return from || to || (interest && (interest->kind || !of_name)) || subscriber_has_file(subscriber, change->id);
}

/* --- sending --- */

static void write_entry(struct subscriptions *subscriptions, struct subscriber *subscriber, struct old_tree *after,
                        struct past_entry *entry)
{
    const struct old_tree before = *after;
    const struct moments moments = {find_old_directory, &before, after};
    const struct changes changes = {.list = entry->changes, .count = entry->change_count};
    struct changes *shown = &subscriptions->shown;
    after->zxid = entry->zxid;
    changes_clear(shown);
    for (size_t i = 0, count; i < changes.count; i += count) {
        bool concerns = false;
        count = changes_together(&changes, i);
        for (size_t j = 0; j < count; j++)
            concerns |= follow_change(subscriber, &before, after, &changes.list[i + j]);
        if (concerns)
            subscriber_show_change(subscriber, after->state, &moments, &changes, i, shown);
    }
    shown->zxid = entry->zxid;
    shown->session = entry->session;
    shown->number = entry->number;
    if (shown->count)
        view_write_missed(subscriber_step(subscriptions, subscriber), shown);
    subscriber_show_places(subscriptions, subscriber, after->state, shown->list, shown->count);
}

/* The subscription begins now, and not with its listing, so that no change falls between the missed ones and the later
 * ones. */
static void subscribe_to_moved_tree(struct subscriptions *subscriptions, struct subscriber *subscriber,
                                    const struct state *state, const struct node *top)
{
    if (subscriber_covers(subscriptions, state, subscriber, top) || subscriber_may_not_read(subscriber, state, top))
        return;
    subscriber_add_node(subscriptions, subscriber, state, top);
    subscription_add(subscriptions, subscriber, node_own_id(top), SUBSCRIBE_ALL);
    subscriber_add_job(subscriber, &(struct job){.kind = SUBSCRIBE_ALL, .id = node_own_id(top)}, false);
}

/* A file that has moved away may still be open or watched on the mount. */
static void subscribe_to_followed(struct subscriptions *subscriptions, struct subscriber *subscriber,
                                  const struct state *state)
{
    const uint64_t until = subscriber_written(subscriber) + SUBSCRIBER_OWED_BYTES / 2;
    const struct interest *interest = subscriber->interests;
    for (; interest && subscriber->count < LIMIT_SUBSCRIPTIONS / 2 && subscriber_written(subscriber) < until;
         interest = interest->hh.next) {
        const struct node *node = interest->followed ? state_node(state, interest->id) : NULL;
        if (node && !subscription_find(subscriber, interest->id) &&
            !subscriber_sent_below(subscriptions, state, subscriber, node_parent(state, node)))
            subscriber_add_node(subscriptions, subscriber, state, node);
        if (node && interest->kind == SUBSCRIBE_ALL)
            subscribe_to_moved_tree(subscriptions, subscriber, state, node);
    }
}

/* Returns the first entry after `zxid`, or NULL. It searches from the end, as most gaps are short. */
static struct past_entry *first_after(const struct subscriptions *subscriptions, uint64_t zxid)
{
    struct past_entry *first = NULL, *entry = subscriptions->past ? subscriptions->past->prev : NULL;
    for (; entry && entry->zxid > zxid && first != subscriptions->past; entry = entry->prev)
        first = entry;
    return first;
}

void subscriber_write_missed(struct subscriptions *subscriptions, struct subscriber *subscriber,
                             const struct state *state, uint64_t zxid)
{
    if (subscriptions->past_to != state_zxid(state))
        begin_past_at(subscriptions, state_zxid(state));
    if (zxid >= subscriptions->past_from && !state_has_replaced(state, zxid)) {
        const size_t owed = subscriber->owed.len;
        struct past_entry *entry = first_after(subscriptions, zxid);
        struct old_tree tree = index_places(state, entry);
        tree.zxid = zxid;
        note_former_names(subscriber, tree, entry);
        for (; entry && !VIEW_BUG(NOTHING_MISSED); entry = entry->next)
            write_entry(subscriptions, subscriber, &tree, entry);
        free(tree.places);
        view_write_id(subscriber_step(subscriptions, subscriber), VIEW_MISSED_END, zxid);
        subscriber->missed_bytes = subscriber->owed.len - owed;
        subscribe_to_followed(subscriptions, subscriber, state);
    }
    subscriber_drop_interests(subscriber);
}
