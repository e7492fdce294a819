/* apply.c - one entry: the session's window, then the operation, then commit or rollback. */
#include <assert.h>
#include <string.h>

#include "replica/state/internal.h"

/* --- what the operations share --- */

void apply_changed(struct apply *apply, struct node *node)
{
    if (node_is_link(node)) {
        journal_touch(apply->state, node);
        node->attr.change_zxid = apply->state->zxid;
        node = node_target(node);
    }
    journal_touch(apply->state, node);
    node->attr.change_zxid = apply->state->zxid;
    node->attr.ctime_ns = apply->now_ns;
    if (node->more != NULL && node->more->attr.ttl_ms > 0)
        node->more->attr.ttl_from_ns = apply->state->stamp_ns;
}

void apply_children_changed(struct apply *apply, struct node *node)
{
    journal_touch(apply->state, node);
    struct directory_attr *directory = &node_directory(node)->attr;
    directory->cversion++;
    directory->pzxid = apply->state->zxid;
    node->attr.mtime_ns = node->attr.ctime_ns = apply->now_ns;
    if (node->more->attr.ttl_ms > 0)
        node->more->attr.ttl_from_ns = apply->state->stamp_ns;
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
        return access_judge_name(actor, node);
    return actor->limits == NULL || grant_reaches(actor->limits, node, false);
}

/* Of a path that leads nowhere, whether the last znode on it is within reach: else nobody may know that it does. */
static bool may_know(const struct apply *apply, struct where at)
{
    const struct node *node = apply->actor.limits == NULL ? NULL : tree_nearest(apply->state, at);
    return node == NULL || is_in_reach(apply, node, at);
}

struct node *apply_find(struct apply *apply, struct where at, int *code)
{
    struct node *node = tree_find(apply->state, at, code);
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

/* --- dispatch --- */

static int apply_set_state_version(struct apply *apply, uint32_t version)
{
    if (version > STATE_VERSION)
        return ERR_BAD_FORMAT;
    if (version < apply->state->version)
        return ERR_INVALID; /* never lowered */
    apply->state->version = version;
    return ERR_OK;
}

static int apply_set_cluster(struct apply *apply, const struct op_set_cluster *op)
{
    if (apply->state->version >= STATE_VERSION_BACKUPS)
        lifetime_go_on(apply->state, (int64_t)((uint64_t)apply->state->stamp_ns - (uint64_t)apply->before_ns));
    memcpy(apply->state->cluster, op->id, sizeof op->id);
    return ERR_OK;
}

static int apply_one(struct apply *apply, const struct request *request)
{
    switch (request->kind) {
    case OP_CREATE:
        return apply_create(apply, &request->create);
    case OP_DELETE:
        return apply_delete(apply, &request->delete);
    case OP_WRITE:
        return apply_write(apply, &request->write);
    case OP_SET_ATTR:
        return apply_set_attr(apply, &request->set_attr);
    case OP_RENAME:
        return apply_rename(apply, &request->rename);
    case OP_SET_XATTR:
        return apply_set_xattr(apply, &request->xattr);
    case OP_REMOVE_XATTR:
        return apply_remove_xattr(apply, &request->xattr);
    case OP_SET_POLICY:
        return apply_set_policy(apply, &request->set_policy);
    case OP_SET_QUOTA:
        return apply_set_quota(apply, &request->set_quota);
    case OP_LINK:
        return apply_link(apply, &request->link);
    case OP_SET_ACL:
        return apply_set_acl(apply, &request->set_acl);
    case OP_RESTORE:
        return apply_restore(apply, &request->restore);
    default:
        return apply_check(apply, &request->check);
    }
}

static int apply_simple(struct apply *apply, const struct request *request)
{
    struct result *result = apply->result;
    int code = apply_one(apply, request);
    if (code != ERR_OK || apply->changes == NULL || !apply->changes->for_clients)
        return code;
    bool none = request->kind == OP_DELETE || request->kind == OP_CHECK;
    changes_add_outcome(apply->changes, none ? NULL : tree_node(apply->state, result->id),
                        (struct bytes){result->name, result->name_len});
    return ERR_OK;
}

static int apply_multi(struct apply *apply, const struct op_multi *op)
{
    for (size_t i = 0; i < op->count; i++) {
        int code = apply_simple(apply, &op->ops[i]);
        if (code != ERR_OK) {
            apply->result->failed = (uint32_t)i;
            return code;
        }
    }
    return ERR_OK;
}

/* What a ZooKeeper client has a request for. */
static bool is_for_clients(const struct request *request)
{
    const struct op_multi *multi = &request->multi;
    switch (request->kind) {
    case OP_NOOP:
    case OP_CREATE:
    case OP_DELETE:
    case OP_WRITE:
    case OP_SET_QUOTA:
    case OP_CHECK:
    case OP_SET_ACL:
    case OP_CLOSE_SESSION:
    case OP_ADD_ID:
        return true;
    case OP_MULTI:
        for (size_t i = 0; i < multi->count; i++)
            if (!is_for_clients(&multi->ops[i]))
                return false;
        return true;
    default:
        return false;
    }
}

/* A session may close itself; whatever else concerns sessions or the cluster is the replicas' own. */
static bool permitted(const struct apply *apply)
{
    const struct entry *entry = apply->entry;
    if (apply->client != NULL && !is_for_clients(&entry->request))
        return false;
    switch (entry->request.kind) {
    case OP_CREATE_SESSION:
    case OP_TAKE_SESSION:
    case OP_SET_STATE_VERSION:
    case OP_SET_CLUSTER:
    case OP_SET_MEMBER:
        return entry->session == 0;
    case OP_SET_MEMBERS:
        return entry->session == 0 || apply->actor.limits == NULL;
    case OP_SET_LIMITS:
        return entry->session == 0 ||
               (apply->actor.limits == NULL && (entry->request.set_limits.mask & LIMITS_TREE_DEFAULT) == 0);
    case OP_CLOSE_SESSION:
        return entry->session == 0 || entry->session == entry->request.close_session.session;
    case OP_ADD_ID:
        return apply->client != NULL;
    case OP_GRANT:
    case OP_REVOKE:
        return entry->session != 0 && apply->actor.limits == NULL;
    case OP_REKEY:
        return entry->session != 0 ? apply->actor.limits == NULL
                                   : apply->state->version >= STATE_VERSION_NEXT_MOUNT_KEY;
    default:
        return true;
    }
}

static int apply_request(struct apply *apply, const struct request *request)
{
    if (!state_knows(apply->state, request))
        return ERR_INVALID;
    int code = request_check_all(request, &apply->result->failed);
    if (code != ERR_OK)
        return code;
    if (!permitted(apply))
        return ERR_NOT_PERMITTED;
    switch (request->kind) {
    case OP_NOOP:
        return ERR_OK;
    case OP_MULTI:
        return apply_multi(apply, &request->multi);
    case OP_CREATE_SESSION:
        return apply_create_session(apply, &request->create_session);
    case OP_CLOSE_SESSION:
        return apply_close_session(apply, &request->close_session);
    case OP_SET_STATE_VERSION:
        return apply_set_state_version(apply, request->state_version);
    case OP_SET_CLUSTER:
        return apply_set_cluster(apply, &request->set_cluster);
    case OP_SET_MEMBER:
        return apply_set_member(apply, &request->set_member);
    case OP_SET_MEMBERS:
        return apply_set_members(apply, &request->set_members);
    case OP_SET_LIMITS:
        return tree_limit_set(apply->state, &request->set_limits);
    case OP_LOCK:
        return apply_lock(apply, &request->lock);
    case OP_UNLOCK:
        return apply_unlock(apply, &request->unlock);
    case OP_TAKE_SESSION:
        return apply_take_session(apply, &request->take_session);
    case OP_ADD_ID:
        return apply_add_id(apply, &request->add_id);
    case OP_GRANT:
        return apply_grant(apply, &request->grant);
    case OP_REVOKE:
        return apply_revoke(apply, &request->revoke);
    case OP_REKEY:
        return apply_rekey(apply, &request->rekey);
    default:
        return apply_simple(apply, request);
    }
}

static void carry_out(struct apply *apply)
{
    struct result *result = apply->result;
    uint64_t next_id = apply->state->next_id;
    result->code = apply_request(apply, &apply->entry->request);
    if (result->code == ERR_OK)
        result->code = tree_limit_check(apply->state, apply->entry, &result->failed);
    if (result->code == ERR_OK || result->code == ERR_LOCK_WAITS) {
        journal_commit(apply->state);
        if (apply->state->touches != NULL && apply->changes != NULL)
            touches_note_close(apply->state, apply->changes);
        return;
    }
    journal_rollback(apply->state);
    apply->state->next_id = next_id; /* nobody has seen the ids given since */
    result->id = 0;
    result->name_len = 0;
    result->name[0] = '\0';
    if (apply->changes != NULL)
        changes_clear(apply->changes);
}

/* --- the entry --- */

static void begin(struct state *state, const struct entry *entry, struct result *result, struct changes *changes)
{
    assert(entry->zxid > state->zxid);
    state->zxid = entry->zxid;
    if (entry->stamp_ns > state->stamp_ns)
        state->stamp_ns = entry->stamp_ns;
    if (entry->has_base && state->version >= STATE_VERSION_TIME_BASE)
        state->time_base = entry->base;
    *result = (struct result){.zxid = entry->zxid};
    if (changes == NULL)
        return;
    changes_clear(changes);
    changes->zxid = entry->zxid;
    changes->session = entry->session;
    changes->number = entry->number;
}

void state_apply(struct state *state, const struct entry *entry, struct result *result, struct changes *changes)
{
    const int64_t before_ns = state->stamp_ns;
    begin(state, entry, result, changes);
    struct apply apply = {.state = state,
                          .entry = entry,
                          .result = result,
                          .changes = changes,
                          .now_ns = state_date_ns(state),
                          .before_ns = before_ns};
    if (entry->session == 0) {
        carry_out(&apply);
        return;
    }
    struct session *session = session_find(state, entry->session);
    if (session == NULL || session->info.closing) {
        result->code = ERR_NO_SESSION;
        return;
    }
    if (entry->number != session->info.last_number + 1) {
        result->none = true;
        return;
    }
    apply.actor = access_actor(state, session, session->info.principal);
    apply.client = apply.actor.client;
    apply.reshapes = apply.client != NULL;
    carry_out(&apply);
    session = session_find(state, entry->session); /* it may have closed itself */
    if (session != NULL)
        session_record(state, session, entry, result);
}
