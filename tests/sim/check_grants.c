/* Entries change a principal's grants. Each request of the principal must be authorized by the grants of the entries
 * before it. */
#include "replica/state/principal.h"
#include "tests/sim/check_internal.h"
#include "tests/sim/tree.h"

/* Returns whether the request needs more than read access. */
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

static bool removes_own(const struct state *state, uint64_t session, const struct request *request)
{
    struct node_stat stat = {0};
    int code;
    const struct node *node = request->kind == OP_DELETE ? state_find(state, request->delete.at, &code) : NULL;
    if (node != NULL)
        node_stat(node, &stat);
    return node != NULL && (stat.ephemeral_owner == session || stat.unborn_of == session);
}

bool grants_cleans_up(const struct state *state, const struct entry *entry)
{
    const struct request *request = &entry->request;
    const bool multi = request->kind == OP_MULTI;
    bool all = entry->session != 0;
    for (size_t i = 0; all && i < (multi ? request->multi.count : 1); i++)
        all = removes_own(state, entry->session, multi ? &request->multi.ops[i] : request);
    return all;
}

void grants_applied(struct cluster *cluster, const struct entry *entry, const struct result *result, bool cleans_up)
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
    if (!check->may_write && !cleans_up && (result->code == ERR_OK || result->code == ERR_LOCK_WAITS))
        violated(cluster, "Revoked", "entry %llx of session %llu is carried out, which might only read by then", zxid,
                 session);
    if ((check->may_write || cleans_up) && result->code == ERR_ACCESS)
        violated(cluster, "Revoked", "entry %llx of session %llu is refused, which might write", zxid, session);
}
