/* apply_common.c - what the operations share: finding a znode, noting its changes, and naming it in the result. */
#include <assert.h>
#include <string.h>

#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

void apply_changed(struct apply *apply, struct node *node)
{
    if (node_is_link(node)) {
        journal_touch(apply->state, node);
        node->attr.change_zxid = apply->state->zxid;
        node = node_target(node);
    }
    ancestry_before_change(apply->state, node);
    journal_touch(apply->state, node);
    node->attr.change_zxid = apply->state->zxid;
    node->attr.ctime_ns = apply->now_ns;
    if (node->more != NULL && node->more->attr.ttl_ms > 0)
        node->more->attr.ttl_from_ns = apply->state->stamp_ns;
}

void apply_listing_changed(struct apply *apply, struct node *node)
{
    journal_touch(apply->state, node);
    times_set_listed(apply_date(apply), node);
    node_directory(node)->attr.pzxid = apply->state->zxid;
    if (node->more->attr.ttl_ms > 0)
        node->more->attr.ttl_from_ns = apply->state->stamp_ns;
}

void apply_children_changed(struct apply *apply, struct node *node)
{
    apply_listing_changed(apply, node);
    node_directory(node)->attr.cversion++;
}

void apply_result_id(struct apply *apply, const struct node *node)
{
    apply->result->id = node_target(node)->id;
    apply->result->name_len = 0;
    apply->result->name[0] = '\0';
}

void apply_result_name(struct apply *apply, const struct node *node)
{
    struct bytes name = node_name(node);
    apply->result->id = node_target(node)->id;
    apply->result->name_len = (uint32_t)name.len;
    memcpy(apply->result->name, name.at, name.len + 1);
}

void apply_lifetime(struct apply *apply, struct node *node, const struct lifetime *lifetime)
{
    if (!lifetime->ephemeral && !lifetime->container && lifetime->ttl_ms == 0)
        return;
    assert(node->attr.touch != 0);
    lifetime_unindex(apply->state, node);
    struct more_attr *more = &node_need_more(node)->attr;
    if (lifetime->ephemeral)
        more->ephemeral_owner = apply->entry->session;
    if (lifetime->ttl_ms > 0) {
        more->ttl_ms = lifetime->ttl_ms;
        more->ttl_from_ns = apply->state->stamp_ns;
    }
    if (lifetime->container) {
        node_directory(node)->attr.container = true;
        node_directory(node)->attr.had_children = node_children(node) > 0;
    }
    lifetime_index(apply->state, node);
}

/* A path must be within reach by itself, or its answer would confirm a guess at another name of a file. */
static bool is_in_reach(const struct apply *apply, const struct node *node, struct where at)
{
    const struct actor *actor = &apply->actor;
    if (actor->name_rights && at.path.len > 0)
        return access_authorize_name(actor, node);
    return actor->limits == NULL || grant_reaches(actor->limits, node, false, actor->ancestry);
}

/* Returns whether the actor may learn that a path leads nowhere. A name in its place would have to be within reach. */
static bool may_know(const struct apply *apply, struct where at)
{
    const struct node *node = apply->actor.limits == NULL ? NULL : tree_nearest(apply->state, at);
    return node == NULL || (is_in_reach(apply, node, at) && (apply->state->version < STATE_VERSION_CLOSED_NAMES ||
                                                             grant_may_search(apply->actor.limits, node)));
}

struct node *apply_find(struct apply *apply, struct where at, int *code)
{
    struct node *node = ancestry_find(apply->state, at, code);
    if (node != NULL && (apply->actor.limits != NULL || apply->client != NULL))
        ancestry_pivot(apply->state, node->parent); /* The checks of rights end at the pivot. */
    if (!(node != NULL ? is_in_reach(apply, node, at) : may_know(apply, at))) {
        *code = ERR_ACCESS;
        return NULL;
    }
    if (apply->client == NULL)
        return node;
    if (node != NULL && !node_is_unborn(node_target(node)))
        return node;
    if (node != NULL || *code == ERR_NOT_DIR)
        *code = ERR_NO_NODE;
    return NULL;
}
