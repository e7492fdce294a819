#include <string.h>

#include "proto/base/number.h"
#include "replica/state/access/credentials.h"
#include "replica/state/access/share.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/base/acl_index.h"
#include "replica/state/base/plant.h"
#include "replica/state/internal.h"

/* ZooKeeper's clients cannot administer anything, so the reserve is not for them. */
static bool admits_session(const struct state *state, const struct session_info *info)
{
    if (state->version < STATE_VERSION_SHARES)
        return state->sessions_by_id.count < LIMIT_SESSIONS;
    const struct account *account = session_account(state, info);
    return share_allows(info->client ? SHARE_LIMITED : share_rank_of(state, info->principal),
                        account == NULL ? 0 : account->sessions, state->sessions_by_id.count, LIMIT_SESSIONS);
}

/* The key may have been revoked since the replica accepted the link. */
static bool is_key_valid(const struct state *state, const struct op_create_session *op, const struct credential *host)
{
    if (op->host_id != 0)
        return host != NULL && host->kind == CREDENTIAL_HOST && host->principal == op->principal;
    return op->principal <= PRINCIPAL_REPLICA || principal_find(state, op->principal) != NULL ||
           state_invitation_is_open(state, op->principal);
}

/* A session from ZooKeeper can have any id. */
static uint64_t next_free_id(const struct state *state, uint64_t least_id)
{
    uint64_t id = number_max(state->next_session, least_id);
    while (session_find(state, id) != NULL)
        id++;
    return id;
}

int apply_create_session(struct apply *apply, const struct op_create_session *op)
{
    struct state *state = apply->state;
    struct session *session = session_find_nonce(state, op->nonce);
    if (session != NULL) {
        if (memcmp(session->info.secret_hash, op->secret_hash, SESSION_HASH_BYTES) != 0)
            return ERR_ACCESS; /* nonces are no secret: every mount sees them */
        if (session->info.principal != op->principal)
            return ERR_ACCESS;
        if (session->info.closing)
            return ERR_SESSION_EXPIRED;
        apply->result->id = session->info.id;
        return ERR_OK;
    }
    if (op->least_id > SESSION_LEAST_ID_MAX)
        return ERR_INVALID;
    const struct credential *host = state_credential(state, op->host_id);
    if (!is_key_valid(state, op, host))
        return ERR_ACCESS;
    struct session_info info = {.id = next_free_id(state, op->least_id),
                                .timeout_ms = op->timeout_ms,
                                .opened_ns = apply->now_ns,
                                .pid = op->pid,
                                .client = op->ids.len > 0,
                                .principal = op->principal,
                                .host_id = op->host_id};
    if (!admits_session(state, &info))
        return ERR_TOO_MANY;
    state->next_session = info.id + 1;
    memcpy(info.nonce, op->nonce, sizeof info.nonce);
    memcpy(info.secret_hash, op->secret_hash, sizeof info.secret_hash);
    const struct bytes name = host != NULL ? bytes_of_text(host->name) : op->host;
    if (name.len > 0)
        memcpy(info.host, name.at, name.len);
    credential_note_seen(apply, op->host_id);
    session = session_new(state, &info);
    session->ids = ids_blob_new(op->ids);
    session_after_change(state, session);
    apply->result->id = info.id;
    changes_add_nameless(apply->changes, CHANGE_SESSION_OPEN, info.id);
    return ERR_OK;
}

/* --- a client's session --- */

/* All request numbers of the old connection are below the next multiple of 2^32. */
uint64_t session_number_taken(uint64_t last_number)
{
    enum { CONNECTION_BITS = 32 };
    return STATE_BUG(NUMBERS_GO_ON) ? last_number : ((last_number >> CONNECTION_BITS) + 1) << CONNECTION_BITS;
}

int apply_take_session(struct apply *apply, const struct op_take_session *op)
{
    struct session *session = session_find(apply->state, op->session);
    if (session == NULL || session->info.closing)
        return ERR_NO_SESSION;
    if (session->ids == NULL)
        return ERR_NOT_PERMITTED;
    const uint64_t number = session_number_taken(session->info.last_number);
    if (number > INT64_MAX)
        return ERR_TOO_MANY;
    session_before_change(apply->state, session);
    session_drop_results(session);
    draft_end(apply->state, session);
    if (session_is_from_zookeeper(apply->state, &session->info))
        session_set_principal(apply->state, session, op->principal);
    session->info.last_number = number;
    session->info.timeout_ms = op->timeout_ms;
    blob_unref(session->ids);
    session->ids = ids_blob_new(op->ids);
    session_after_change(apply->state, session);
    apply->result->id = op->session;
    if (apply->changes != NULL)
        apply->changes->taken = op->session;
    return ERR_OK;
}

/* The ids of `more` that are not there yet, behind those that are. False: they are too many. */
static bool join_ids(uint8_t to[LIMIT_IDS_BYTES], size_t *len, struct bytes more)
{
    struct bytes id;
    while (ids_next(&more, &id)) {
        if (ids_have((struct bytes){to, *len}, id))
            continue;
        if (*len + id.len + 1 > LIMIT_IDS_BYTES)
            return false;
        memcpy(to + *len, id.at, id.len + 1); /* with its NUL */
        *len += id.len + 1;
    }
    return true;
}

/* A session with ephemerals stays with its principal, because the ephemerals could lie outside the other's grants. */
static int may_change_principal(const struct state *state, const struct session *session, uint64_t principal)
{
    struct session_info info = session->info;
    info.principal = principal;
    if (principal <= PRINCIPAL_REPLICA || principal_find(state, principal) == NULL)
        return ERR_ACCESS;
    if (info.ephemerals > 0 && !session_is_from_zookeeper(state, &info))
        return ERR_ACCESS;
    const struct account *account = session_account(state, &info);
    const uint64_t own = account == NULL ? 0 : account->sessions;
    return share_allows(SHARE_LIMITED, own, state->sessions_by_id.count - 1, LIMIT_SESSIONS) ? ERR_OK : ERR_TOO_MANY;
}

int apply_add_id(struct apply *apply, const struct op_add_id *op)
{
    struct session *session = session_find(apply->state, apply->entry->session);
    uint8_t ids[LIMIT_IDS_BYTES];
    size_t len = session->ids->len;
    memcpy(ids, session->ids->bytes, len);
    if (!join_ids(ids, &len, op->ids))
        return ERR_TOO_BIG;
    const bool moves = op->principal != 0 && op->principal != session->info.principal;
    const int code = moves ? may_change_principal(apply->state, session, op->principal) : ERR_OK;
    if (code != ERR_OK)
        return code;
    session_before_change(apply->state, session);
    if (moves)
        session_set_principal(apply->state, session, op->principal);
    blob_unref(session->ids);
    session->ids = ids_blob_new((struct bytes){ids, len});
    session_after_change(apply->state, session);
    return ERR_OK;
}
