#include "replica/runtime/leader/submit.h"

#include <assert.h>
#include <stdlib.h>

#include "replica/runtime/leader/members.h"
#include "replica/runtime/leader/predict.h"
#include "replica/runtime/loop/attachment.h"
#include "replica/runtime/loop/pipeline.h"
#include "replica/state/apply/apply.h"

/* Returns whether only the replicas themselves may request this operation. */
static bool is_internal(enum op_kind kind)
{
    return (kind >= OP_CREATE_SESSION && kind <= OP_SET_MEMBER) || kind == OP_TAKE_SESSION || kind == OP_RESULT;
}

/* This replaces a request that cannot be logged. It uses up the number, so that the session goes on, and apply refuses
 * it. */
static const struct request refused_request = {.kind = OP_CHECK,
                                               .check = {.at = {.id = 0}, .version = NO_VERSION_CHECK}};

static int propose_refused(struct replica *replica, const struct entry *place)
{
    struct buffer encoded = {0};
    int code = encode_request(&refused_request, &encoded);
    assert(code == ERR_OK);
    code = pipeline_propose(replica, place, (struct bytes){encoded.at, encoded.len});
    buffer_free(&encoded);
    return code;
}

static void propose(struct replica *replica, const struct peer_forward *from, struct live_session *session,
                    bool acceptable)
{
    struct entry place = {
        .session = session->id, .number = from->number, .awaited = from->awaited, .author = from->author};
    int code = acceptable ? pipeline_propose(replica, &place, from->request) : ERR_INVALID;
    if (code == ERR_INVALID || code == ERR_TOO_BIG)
        code = propose_refused(replica, &place);
    if (code == ERR_OK)
        session->number = from->number;
}

static void propose_instead(struct replica *replica, const struct peer_forward *from, struct live_session *session,
                            const struct request *answer)
{
    struct buffer encoded = {0};
    int code = encode_request(answer, &encoded);
    assert(code == ERR_OK);
    struct peer_forward answered = *from;
    answered.request = (struct bytes){encoded.at, encoded.len};
    propose(replica, &answered, session, true);
    buffer_free(&encoded);
}

/* Logs the leader's answer in place of the request, after the member list that the request produced. */
static void propose_members(struct replica *replica, const struct peer_forward *from, struct live_session *session,
                            const struct request *asked)
{
    struct request answer;
    members_change(replica, from->session, asked, &answer);
    propose_instead(replica, from, session, &answer);
}

static void propose_result(struct replica *replica, const struct peer_forward *from, struct live_session *session,
                           const struct request *asked, const struct op_result *result)
{
    const uint64_t before = store_last_zxid(replica->store);
    propose_instead(replica, from, session,
                    &(struct request){.kind = OP_RESULT, .beside_draft = asked->beside_draft, .result = *result});
    if (session->number == from->number)
        predict_note(replica, session, before);
}

static void propose_or_predict(struct replica *replica, const struct peer_forward *from, struct live_session *session,
                               const struct request *request)
{
    struct op_result result;
    switch (predict_result(replica, session, request, from->request.len, &result)) {
    case PREDICT_NOTHING:
        propose(replica, from, session, true);
        break;
    case PREDICT_RESULT:
        propose_result(replica, from, session, request, &result);
        break;
    case PREDICT_LATER:
        session->asked_resend = true; /* The gap before the session's later requests calls for no earlier resend. */
        break;
    }
}

static void ask_resend(struct replica *replica, uint64_t session, struct attachment *attachment, uint32_t peer)
{
    struct peer_message message = {.kind = PEER_RESEND, .heartbeats = {.sessions = &session, .count = 1}};
    if (attachment)
        attachment_send(replica, attachment, &(struct message){.kind = MESSAGE_RESEND});
    else if (peer == 0)
        replica->clients_resend = true;
    else
        peers_send(replica, peer, &message);
}

/*
 * Returns whether a request has the session's next number. A number that was already proposed is dropped, since its
 * result reaches the mount anyway. After a gap, the mount is asked once to resend.
 */
static bool is_next(struct replica *replica, struct live_session *session, uint64_t number,
                    struct attachment *attachment, uint32_t peer)
{
    if (number == session->number + 1) {
        session->asked_resend = false;
        return true;
    }
    if (number > session->number && !session->asked_resend) {
        session->asked_resend = true;
        ask_resend(replica, session->id, attachment, peer);
    }
    return false;
}

/* Returns whether the request sets the root's ACL, as is done for the first ZooKeeper client. */
static bool opens_root(const struct request *request)
{
    return request->kind == OP_SET_ACL && request->set_acl.at.id == ROOT_ID && request->set_acl.at.path.len == 0;
}

/* Proposes the takeover of a session. A new leader turns it down until it knows the session's numbers. */
static int submit_take(struct replica *replica, const struct request *request, struct bytes encoded)
{
    struct live_session *session = session_table_find(&replica->session_table, request->take_session.session);
    if (replica->leader.taking_over || (!session && pipeline_lags(replica))) {
        replica->leader.turned_down = true;
        return ERR_OK;
    }
    if (!session_table_serves(session) || request_check(request) != ERR_OK || !state_knows(replica->state, request))
        return ERR_OK;
    if (pipeline_propose(replica, &(struct entry){0}, encoded) == ERR_OK)
        session_table_take(&replica->session_table, session, request->take_session.timeout_ms);
    return ERR_OK;
}

void submit_take_session(struct replica *replica, const struct request *request)
{
    struct buffer encoded = {0};
    int code = encode_request(request, &encoded);
    assert(code == ERR_OK);
    const struct bytes bytes = {encoded.at, encoded.len};
    if (replica_leads(replica))
        submit_take(replica, request, bytes);
    else if (replica->serving)
        peers_forward(replica, &(struct peer_forward){.request = bytes});
    buffer_free(&encoded);
}

/* Handles a follower's own request, made for the sessions of its mounts and clients. */
static int submit_own(struct replica *replica, const struct peer_forward *from, const struct request *request)
{
    if (request->kind == OP_TAKE_SESSION)
        return submit_take(replica, request, from->request);
    const struct op_close_session *close = &request->close_session;
    bool closes = request->kind == OP_CLOSE_SESSION && close->reason == CLOSE_BY_OWNER;
    struct live_session *session = closes ? session_table_find(&replica->session_table, close->session) : NULL;
    const bool has_seen = request->kind == OP_CREDENTIAL && request->credential.action == CREDENTIAL_SEEN;
    if (request->kind != OP_CREATE_SESSION && !closes && !has_seen && !opens_root(request))
        return ERR_BAD_FORMAT;
    if (closes && !session && !pipeline_lags(replica))
        return ERR_OK;
    if ((session && session->closing) || request_check(request) != ERR_OK)
        return ERR_OK;
    if (pipeline_propose(replica, &(struct entry){0}, from->request) == ERR_OK && session)
        session_table_close(session, store_last_zxid(replica->store));
    return ERR_OK;
}

/*
 * A leader that lags may not yet know a session that a follower knows. A new leader does not know the request numbers
 * of any session yet.
 */
static bool is_too_early(const struct replica *replica, const struct live_session *session)
{
    return replica->leader.taking_over || (!session && pipeline_lags(replica));
}

int submit_request(struct replica *replica, const struct peer_forward *from, struct attachment *attachment,
                   uint32_t peer)
{
    struct request request;
    if (replica_leads(replica))
        pipeline_apply(replica);
    if (!replica->serving || replica->full || replica->failure != ERR_OK)
        return ERR_OK;
    arena_reset(replica->request_arena);
    if (decode_request(from->request, replica->request_arena, &request) != ERR_OK)
        return ERR_BAD_FORMAT;
    if (peer && from->session == 0)
        return replica_leads(replica) ? submit_own(replica, from, &request) : ERR_OK;
    if (is_internal(request.kind))
        return ERR_BAD_FORMAT;
    if (!replica_leads(replica)) {
        if (peer == 0)
            peers_forward(replica, from);
        return ERR_OK;
    }
    struct live_session *session = session_table_find(&replica->session_table, from->session);
    if (is_too_early(replica, session)) {
        replica->leader.turned_down = true;
        return ERR_OK;
    }
    if (!session_table_serves(session))
        return ERR_OK;
    session_table_heard(&replica->session_table, session);
    if (!is_next(replica, session, from->number, attachment, peer))
        return ERR_OK;
    if (request.kind == OP_NOOP)
        session->excused_ms = session->heard + UNBORN_NOTICE_MS;
    const bool acceptable = request_check(&request) == ERR_OK && state_knows(replica->state, &request);
    if (!acceptable)
        propose(replica, from, session, false);
    else if (request.kind == OP_SET_MEMBERS)
        propose_members(replica, from, session, &request);
    else
        propose_or_predict(replica, from, session, &request);
    return ERR_OK;
}
