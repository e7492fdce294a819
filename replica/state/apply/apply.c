/* apply.c - one entry: the session's window, then the operation, then commit or rollback. */
#include <assert.h>

#include "replica/state/access/credentials.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/apply/state_check.h"
#include "replica/state/base/plant.h"
#include "replica/state/internal.h"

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
        if (apply->renames && apply->state->zk_origin.zxid != 0)
            apply->state->zk_origin.renamed_zxid = apply->state->zxid;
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

static void apply_in_order(struct state *state, const struct entry *entry, struct result *result,
                           struct changes *changes)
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

void state_apply(struct state *state, const struct entry *entry, struct result *result, struct changes *changes)
{
    apply_in_order(state, entry, result, changes);
    if (!STATE_HAS_BUG) /* The simulator must find a planted bug by its own checks. */
        state_assert_invariants(state);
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
