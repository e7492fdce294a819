/* apply.c - one entry: the session's window, then the operation, then commit or rollback. */
#include <assert.h>
#include <string.h>

#include "replica/state/access/credentials.h"
#include "replica/state/internal.h"

/* --- what the operations share --- */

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

/* --- the request --- */

static void carry_out(struct apply *apply)
{
    struct result *result = apply->result;
    uint64_t next_id = apply->state->next_id;
    const struct request *request = &apply->entry->request;
    result->code = request->drafted != 0 ? apply_drafted(apply, request, apply_request) : apply_request(apply, request);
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

static void act_for(struct apply *apply, const struct session *session)
{
    apply->actor =
        access_actor(apply->state, session,
                     state_host_is_revoked(apply->state, &session->info) ? PRINCIPAL_NONE : session->info.principal);
    apply->actor.ancestry = &apply->state->ancestry;
    apply->client = apply->actor.client;
    apply->reshapes = apply->client != NULL;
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
    act_for(&apply, session);
    apply_drop_draft(&apply, session);
    carry_out(&apply);
    session = session_find(state, entry->session); /* it may have closed itself */
    if (session != NULL)
        session_record(state, session, entry, result);
}

/* --- predictions --- */

static bool only_checks(const struct request *request)
{
    bool checks = request->kind == OP_CHECK || request->kind == OP_MULTI;
    for (size_t i = 0; checks && request->kind == OP_MULTI && i < request->multi.count; i++)
        checks = request->multi.ops[i].kind == OP_CHECK;
    return checks;
}

/* A part does not name its znode, so only the draft of a principal that may write nowhere is known to be refused. */
static bool predict_draft(const struct apply *apply, const struct session *session, struct op_result *result)
{
    const struct request *request = &apply->entry->request;
    *result = (struct op_result){.code = ERR_ACCESS, .draft_size = request->kind == OP_DRAFT ? request->draft.size : 0};
    return !grant_may_write(apply->actor.limits) && (session->draft == NULL || session->draft->refusal == ERR_ACCESS);
}

/* These operations change the state only through the journal, since a multi must be able to undo them. A ZooKeeper
 * client's successful checks are not predicted, because its reply has an outcome for each. */
static bool predict_operations(struct apply *apply, struct op_result *result)
{
    const struct request *request = &apply->entry->request;
    const uint64_t next_id = apply->state->next_id;
    int code = apply_request(apply, request);
    if (code == ERR_OK)
        code = tree_limit_check(apply->state, apply->entry, &apply->result->failed);
    journal_rollback(apply->state);
    apply->state->next_id = next_id;
    *result = (struct op_result){(uint32_t)code, apply->result->failed, code == ERR_OK ? apply->result->id : 0, 0};
    return code != ERR_OK || (only_checks(request) && apply->client == NULL);
}

bool state_predict(struct state *state, uint64_t session, const struct request *request, struct op_result *result)
{
    const struct session *sender = session_find(state, session);
    const struct entry entry = {.zxid = state->zxid, .session = session, .request = *request};
    struct result tried = {0};
    struct apply apply = {.state = state,
                          .entry = &entry,
                          .result = &tried,
                          .now_ns = state_date_ns(state),
                          .before_ns = state->stamp_ns};
    if (sender == NULL || sender->info.closing)
        return false;
    act_for(&apply, sender);
    if (request->kind == OP_DRAFT || request->drafted != 0)
        return predict_draft(&apply, sender, result);
    return (request->kind == OP_MULTI || request_fits_multi(request->kind)) && predict_operations(&apply, result);
}
