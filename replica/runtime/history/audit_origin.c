/* Finds the author of an entry. */
#include "replica/runtime/history/audit_internal.h"
#include "replica/state/access/access.h"
#include "replica/zk/convert/identity.h"

/* Returns the session for which the replicas delete a znode, or 0, and sets the cause. */
static uint64_t explain_deletion(const struct state *state, const struct node_stat *stat, enum audit_cause *cause)
{
    struct session_info owner;
    if (state_session(state, stat->ephemeral_owner, &owner) && owner.closing) {
        *cause = CAUSE_SESSION_ENDED;
        return owner.id;
    }
    *cause = stat->container && stat->ttl_ms == 0 ? CAUSE_CONTAINER : CAUSE_TTL;
    return 0;
}

/* Returns the session that an entry is about, or 0, and sets the cause. */
static uint64_t explain(const struct state *state, const struct entry *entry, enum audit_cause *cause)
{
    const struct request *request = &entry->request;
    struct node_stat stat;
    if (request->kind == OP_CLOSE_SESSION) {
        struct session_info info;
        if (state_session(state, request->close_session.session, &info) && info.closing)
            *cause = CAUSE_SESSION_ENDED;
        else
            *cause = request->close_session.reason == CLOSE_EXPIRED ? CAUSE_SESSION_EXPIRED : CAUSE_SESSION_CLOSED;
        return request->close_session.session;
    }
    *cause = entry->session ? CAUSE_REQUEST : CAUSE_REPLICAS;
    if (entry->session || (request->kind != OP_DELETE && request->kind != OP_WRITE))
        return entry->session;
    const struct node *node =
        state_node(state, request->kind == OP_DELETE ? request->delete.at.id : request->write.at.id);
    if (!node)
        return 0;
    node_stat(node, &stat);
    /* The leader writes only to commit the new file of a host that has fallen silent. */
    return request->kind == OP_WRITE ? stat.unborn_of : explain_deletion(state, &stat, cause);
}

void audit_origin_note(struct audit_origin *origin, const struct state *state, const struct entry *entry)
{
    const uint64_t session = explain(state, entry, &origin->cause);
    origin->is_resolved = false;
    origin->ids.len = 0;
    if (!state_session(state, session, &origin->session))
        origin->session = (struct session_info){0};
    else if (origin->session.client)
        buffer_append(&origin->ids, state_session_ids(state, session));
}

/* A ZooKeeper client has a principal only if it acts for one. A revoked principal has no name any more. */
static void resolve(struct audit_origin *origin, const struct state *state)
{
    const struct session_info *session = &origin->session;
    struct principal_info info;
    const bool has_principal = session->id && (!session->client || session->principal != PRINCIPAL_MOUNT);
    origin->principal[0] = '\0';
    if (has_principal && state_principal(state, session->principal, &info))
        memcpy(origin->principal, info.name, sizeof origin->principal);
    origin->public_ids = identity_without_secrets((struct bytes){origin->ids.at, origin->ids.len}, origin->room);
    origin->is_resolved = true;
}

struct audit_change audit_origin_change(struct audit_origin *origin, const struct state *state,
                                        const struct entry *entry)
{
    if (!origin->is_resolved)
        resolve(origin, state);
    /* The host of a ZooKeeper client is that of its first connection. Its ids have the present address. */
    return (struct audit_change){.zxid = entry->zxid,
                                 .time_ns = state_date_ns(state),
                                 .cause = origin->cause,
                                 .session = origin->session.id,
                                 .principal = bytes_of_text(origin->principal),
                                 .host = bytes_of_text(origin->session.client ? "" : origin->session.host),
                                 .is_host_verified = origin->session.host_id != 0,
                                 .ids = origin->public_ids,
                                 .author = entry->author};
}
