/* lifetime.c - the lists of the znodes that end with each session, and the index of the znodes that took over a hard
 * link's name. Both follow from the znodes. */
#include <assert.h>

#include "proto/base/memory.h"
#include "replica/state/internal.h"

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

void lifetime_forget(struct state *state, struct node *node)
{
    lifetime_unindex(state, node);
    expiry_forget(state, node);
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
    expiry_index(state, node);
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
