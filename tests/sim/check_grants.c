/* What the mounts of a principal may do changes by entries: each request of theirs is judged by those before it. */
#include "replica/state/principal.h"
#include "tests/sim/check_internal.h"
#include "tests/sim/tree.h"

/* More than a reader may do. */
static bool is_change(const struct request *request)
{
    switch (request->kind) {
    case OP_CREATE:
    case OP_WRITE:
    case OP_DELETE:
    case OP_SET_ATTR:
    case OP_MULTI:
        return true;
    case OP_LOCK:
        return request->lock.exclusive;
    default:
        return false;
    }
}

void grants_applied(struct cluster *cluster, const struct entry *entry, const struct result *result)
{
    struct check *check = cluster->check;
    struct session_info info;
    const unsigned long long zxid = entry->zxid, session = entry->session;
    if (entry->request.kind == OP_GRANT && result->code == ERR_OK && entry->request.grant.at.id == ROOT_ID)
        check->may_write = entry->request.grant.write;
    if (result->none || !state_session(check->state, entry->session, &info) || !is_change(&entry->request) ||
        info.principal == PRINCIPAL_MOUNT || info.principal != tree_principal(check->state, KEY_TEAM))
        return;
    cluster->outcome->counts.denied += result->code == ERR_ACCESS;
    if (!check->may_write && (result->code == ERR_OK || result->code == ERR_LOCK_WAITS))
        violated(cluster, "Revoked", "entry %llx of session %llu is carried out, which might only read by then", zxid,
                 session);
    if (check->may_write && result->code == ERR_ACCESS)
        violated(cluster, "Revoked", "entry %llx of session %llu is refused, which might write", zxid, session);
}
