/* lifetime.c - which znodes go with a session, which may become due, and which took a further name's place: lists that
 * follow from the znodes. */
#include <assert.h>

#include "proto/base/memory.h"
#include "replica/state/base/plant.h"
#include "replica/state/base/time_math.h"
#include "replica/state/internal.h"

static bool may_become_due(const struct node *node)
{
    return node->more->attr.ttl_ms > 0 || (node_is_directory(node) && node_directory(node)->attr.container);
}

static struct node *node_of_due(const struct branch *due)
{
    return CONTAINER_OF(due, struct more, due)->node;
}

/* How many of a session's lists this znode counts in: once, if it is both ephemeral and unborn. */
static void count_owned(struct state *state, const struct more_attr *more, bool add)
{
    uint64_t owners[2] = {more->ephemeral_owner, more->unborn_of == more->ephemeral_owner ? 0 : more->unborn_of};
    for (int i = 0; i < 2; i++) {
        if (owners[i] == 0)
            continue;
        struct session *session = session_find(state, owners[i]);
        assert(session != NULL);
        session->info.ephemerals += add ? 1 : UINT64_MAX;
    }
}

static void unindex_name(struct state *state, struct node *node)
{
    struct branch *named = node_is_directory(node) ? NULL : &node_leaf(node)->named;
    if (named == NULL || named->key == 0)
        return;
    treap_remove(&state->named, named);
    named->key = 0;
}

static void index_name(struct state *state, struct node *node)
{
    if (node_is_directory(node) || node_is_link(node) || node->more->attr.name_id == 0)
        return;
    node_leaf(node)->named.key = node->more->attr.name_id;
    treap_insert(&state->named, &node_leaf(node)->named);
}

void lifetime_unindex(struct state *state, struct node *node)
{
    struct more *more = node->more;
    if (more == NULL)
        return;
    unindex_name(state, node);
    if (!hook_alone(&more->owned) || !hook_alone(&more->unborn))
        count_owned(state, &more->attr, false);
    state->unborn -= !hook_alone(&more->unborn);
    hook_remove(&more->owned);
    hook_remove(&more->unborn);
}

static void index_due(struct state *state, struct more *more, bool due)
{
    if (due == (more->due.key != 0))
        return;
    if (due) {
        more->due.key = more->node->id;
        treap_insert(&state->due, &more->due);
    } else {
        treap_remove(&state->due, &more->due);
        more->due.key = 0;
    }
}

void lifetime_forget(struct state *state, struct node *node)
{
    lifetime_unindex(state, node);
    if (node->more != NULL)
        index_due(state, node->more, false);
}

void lifetime_index(struct state *state, struct node *node)
{
    struct more *more = node->more;
    if (more == NULL)
        return;
    index_name(state, node);
    if (state->view) /* whose it is and when it is due is the replicas' matter */
        return;
    if (more->attr.ephemeral_owner != 0)
        hook_insert(&more->owned, &session_find(state, more->attr.ephemeral_owner)->owned);
    if (more->attr.unborn_of != 0)
        hook_insert(&more->unborn, &session_find(state, more->attr.unborn_of)->unborn);
    state->unborn += more->attr.unborn_of != 0;
    count_owned(state, &more->attr, true);
    index_due(state, more, may_become_due(node));
}

int lifetime_check(const struct lifetime *lifetime, const struct node *node, uint64_t session)
{
    bool directory = node_is_directory(node);
    bool container = lifetime->container || (directory && node_directory(node)->attr.container);
    bool ephemeral = lifetime->ephemeral || (node->more != NULL && node->more->attr.ephemeral_owner != 0);
    if ((lifetime->container && !directory) || (ephemeral && container))
        return ERR_INVALID;
    if (lifetime->ephemeral && session == 0)
        return ERR_NO_SESSION;
    if (lifetime->ephemeral && node_children(node) > 0)
        return ERR_EPHEMERAL_PARENT;
    return ERR_OK;
}

void lifetime_go_on(struct state *state, int64_t stood_ns)
{
    for (struct branch *due = treap_from(&state->due, 0); due != NULL; due = treap_from(&state->due, due->key + 1)) {
        struct node *node = node_of_due(due);
        if (node->more->attr.ttl_ms == 0)
            continue;
        journal_touch(state, node);
        node->attr.change_zxid = state->zxid;
        node->more->attr.ttl_from_ns = (int64_t)((uint64_t)node->more->attr.ttl_from_ns + (uint64_t)stood_ns);
        journal_commit(state); /* one of a million would be large, and none can be refused */
    }
}

/* --- due --- */

static bool ttl_over(const struct more *more, int64_t now_ns)
{
    const uint64_t ns_per_ms = 1000000;
    const int64_t from_ns = STATE_BUG(TTL_BY_MTIME) ? more->node->attr.mtime_ns : more->attr.ttl_from_ns;
    return more->attr.ttl_ms > 0 && now_ns > from_ns &&
           (uint64_t)now_ns - (uint64_t)from_ns >= more->attr.ttl_ms * ns_per_ms;
}

/* A change that is dated after the newest entry was made before the date jumped back. */
static bool has_rested(const struct state *state, const struct node *node, int64_t now_ns)
{
    const int64_t date_ns = time_plus(now_ns, state->time_base.offset_ns), ctime_ns = node->attr.ctime_ns;
    return time_minus(date_ns, CONTAINER_REST_NS) >= ctime_ns || ctime_ns > state_date_ns(state);
}

static bool is_due(const struct state *state, const struct node *node, int64_t now_ns)
{
    if (node_children(node) > 0)
        return false;
    bool left = node_is_directory(node) && node_directory(node)->attr.container &&
                node_directory(node)->attr.had_children && has_rested(state, node, now_ns);
    return left || ttl_over(node->more, now_ns);
}

/* Returns the due znode with the lowest id above `after_id`, of this branch and those below it; or NULL. */
static const struct node *find_due(const struct state *state, const struct branch *branch, int64_t now_ns,
                                   uint64_t after_id)
{
    for (; branch != NULL; branch = branch->right) {
        if (branch->key <= after_id)
            continue;
        const struct node *found = find_due(state, branch->left, now_ns, after_id);
        if (found != NULL)
            return found;
        if (is_due(state, node_of_due(branch), now_ns))
            return node_of_due(branch);
    }
    return NULL;
}

bool state_has_unborn(const struct state *state)
{
    return state->unborn != 0;
}

void state_each_unborn(const struct state *state, uint64_t session, bool (*visit)(void *arg, uint64_t id), void *arg)
{
    const struct session *owner = session_find(state, session);
    if (owner == NULL)
        return;
    for (const struct hook *hook = owner->unborn.next; hook != &owner->unborn; hook = hook->next)
        if (!visit(arg, CONTAINER_OF(hook, struct more, unborn)->node->id))
            return;
}

void state_each_ephemeral(const struct state *state, uint64_t session, bool (*visit)(void *arg, uint64_t id), void *arg)
{
    const struct session *owner = session_find(state, session);
    if (owner == NULL)
        return;
    for (const struct hook *hook = owner->owned.next; hook != &owner->owned; hook = hook->next)
        if (!visit(arg, CONTAINER_OF(hook, struct more, owned)->node->id))
            return;
}

bool state_next_due(const struct state *state, int64_t now_ns, uint64_t after_id, struct op_delete *del)
{
    const struct node *node = find_due(state, state->due.top, now_ns, after_id);
    if (node == NULL)
        return false;
    *del = (struct op_delete){.at = {node->id, {"", 0}}, .type = DELETE_ANY, .version = NO_VERSION_CHECK};
    del->expect_id = node->id;
    del->expect_zxid = node_last_change(node);
    return true;
}
