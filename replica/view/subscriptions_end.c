/* subscriptions_end.c - ends the subscriptions that a mount no longer needs: see subscriptions.h. */
#include <stdlib.h>

#include "proto/base/memory.h"
#include "replica/view/subscriptions_internal.h"

/* --- a whole tree --- */

static void set_kind(struct subscriptions *subscriptions, struct subscription *subscription,
                     enum subscription_kind kind)
{
    subscriptions->all -= subscription->kind == SUBSCRIBE_ALL;
    subscription->kind = kind;
}

/* Returns the first directory from `name` on that has no SUBSCRIBE_ALL of its own, or NULL. */
static const struct node *next_covered(const struct subscriber *subscriber, const struct node *name)
{
    for (; name; name = node_next_sibling(name)) {
        const struct subscription *subscription = subscription_find(subscriber, node_own_id(name));
        if (node_has_names(name) && !(subscription && subscription->kind == SUBSCRIBE_ALL))
            return name;
    }
    return NULL;
}

/* Steps through the directories below `top` that only its subscription covers. Returns NULL at the end. */
static const struct node *next_below(const struct subscriber *subscriber, const struct state *state,
                                     const struct node *top, const struct node *at)
{
    const struct node *next = next_covered(subscriber, node_first_child(at));
    for (; !next && at != top; at = node_parent(state, at))
        next = next_covered(subscriber, node_next_sibling(at));
    return next;
}

static bool lists_a_tree(const struct subscriber *subscriber)
{
    const struct job *job = subscriber->jobs;
    while (job && job->kind != SUBSCRIBE_ALL)
        job = job->next;
    return job;
}

/* The subscription is not replaced while the view may lack a part of the subtree. A subscriber that acts as a user may
 * always lack a part. */
static void unkeep_directory(struct subscriptions *subscriptions, struct subscriber *subscriber,
                             const struct state *state, uint64_t id)
{
    const struct node *top = state_node(state, id), *at = top;
    struct subscription *subscription = subscription_find(subscriber, id);
    size_t count = subscriber->count;
    if (!subscription || subscription->kind != SUBSCRIBE_ALL)
        return;
    subscription->keeps = false;
    if (subscriber_is_user(subscriber, state) || lists_a_tree(subscriber) ||
        subscriber_covers(subscriptions, state, subscriber, node_parent(state, top)))
        return;
    while (count < LIMIT_SUBSCRIPTIONS / 2 && (at = next_below(subscriber, state, top, at)))
        count++;
    if (at)
        return;
    for (at = top; (at = next_below(subscriber, state, top, at));)
        subscription_add(subscriptions, subscriber, node_own_id(at), SUBSCRIBE_NAMES);
    set_kind(subscriptions, subscription, SUBSCRIBE_NAMES);
}

/* In place of a directory that the key may not read, the granted directories below it were kept. */
void subscriber_unkeep(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state,
                       uint64_t id)
{
    const struct node *top = state_node(state, id), *granted;
    uint32_t index = 0;
    unkeep_directory(subscriptions, subscriber, state, id);
    if (!top || !subscriber_may_not_read(subscriber, state, top))
        return;
    while ((granted = principal_next_grant(state, subscriber->principal, top, &index)))
        unkeep_directory(subscriptions, subscriber, state, node_own_id(granted));
}

/* --- one directory or znode --- */

/*
 * Returns the ids of the children that keep their own subscriptions when a directory's subscription ends. The caller
 * frees the array.
 */
static uint64_t *keep_children(struct subscriptions *subscriptions, struct subscriber *subscriber,
                               const struct state *state, const struct node *directory, size_t *count)
{
    size_t capacity = 16;
    uint64_t *ids = mem_alloc(capacity * sizeof *ids);
    *count = 0;
    for (const struct node *child = node_first_child(directory); child; child = node_next_sibling(child)) {
        const uint64_t id = node_own_id(child);
        if (subscriber_sees_elsewhere(subscriptions, state, subscriber, child))
            subscription_add(subscriptions, subscriber, id, SUBSCRIBE_NODE);
        if (!subscription_find(subscriber, id)) {
            subscriber_forget_file(subscriber, id);
            continue;
        }
        ids = mem_reserve(ids, &capacity, *count + 1, sizeof *ids);
        ids[(*count)++] = id;
    }
    return ids;
}

/* Returns whether the node is in an unreadable directory and leads to a grant. The mount takes its list of such a
 * directory for complete, so it would never request a dropped name again. */
static bool is_passage(const struct state *state, const struct subscriber *subscriber, const struct node *node)
{
    const struct node *above = node_parent(state, node);
    return above && subscriber_may_not_read(subscriber, state, above) && subscriber_is_on_way(subscriber, state, node);
}

/* A SUBSCRIBE_UNKEEP waits in the queue of jobs, and an unsubscribe does not. The client has sent the first before the
 * second, so the second must not find the directory still kept. The job later repeats the step, which does no harm. */
static void unkeep_early(struct subscriptions *subscriptions, struct subscriber *subscriber, const struct state *state)
{
    for (const struct job *job = subscriber->jobs; job; job = job->next)
        if (job->kind == SUBSCRIBE_UNKEEP)
            subscriber_unkeep(subscriptions, subscriber, state, job->id);
}

/* The root, and a directory above another subscribed node, stay known to the mount. */
void subscriber_unsubscribe(struct subscriptions *subscriptions, struct subscriber *subscriber,
                            const struct state *state, uint64_t id)
{
    const struct node *node = state_node(state, id), *above = node ? node_parent(state, node) : NULL;
    if (node && !subscriber->must_restart && subscriber_covers(subscriptions, state, subscriber, node))
        unkeep_early(subscriptions, subscriber, state);
    struct subscription *subscription = subscription_find(subscriber, id);
    size_t count = 0;
    if (!subscription || !node || subscription->keeps || subscriber->must_restart)
        return;
    subscriber_unkeep(subscriptions, subscriber, state,
                      id); /* A tree that has moved out of a SUBSCRIBE_ALL has a SUBSCRIBE_ALL of its own. */
    if (subscription->kind == SUBSCRIBE_ALL)
        return;
    if (subscriber_covers(subscriptions, state, subscriber, node)) {
        if (!subscriber_is_user(subscriber,
                                state)) /* With a fixed user, this subscription may be the only way to the node. */
            subscription_remove(subscriptions, subscription);
        return;
    }
    bool names = subscription->kind == SUBSCRIBE_NAMES;
    subscriber_note_unsubscribed(subscriber, id);
    set_kind(subscriptions, subscription, SUBSCRIBE_NODE);
    uint64_t *kept = keep_children(subscriptions, subscriber, state, node, &count);
    if (names && !VIEW_BUG(LET_GO))
        view_write_left(subscriber_step(subscriptions, subscriber), id, kept, count);
    free(kept);
    count += !above || subscriber_sees_elsewhere(subscriptions, state, subscriber, node) ||
             is_passage(state, subscriber, node);
    if (!count)
        subscription_remove(subscriptions, subscription);
    if (!count && !subscriber_sent_below(subscriptions, state, subscriber, above)) {
        view_write_id(subscriber_step(subscriptions, subscriber), VIEW_GONE, id);
        subscriber_forget_file(subscriber, id);
    }
    subscriptions_end_steps(subscriptions, state, 0, 0);
}
