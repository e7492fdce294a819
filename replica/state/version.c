/* version.c - which state version a request needs. What a state's version does not have is malformed there, as it is
 * for code that ends at that version. */
#include "replica/state/internal.h"

static uint32_t of_create(const struct op_create *op)
{
    if (op->backup_id != 0)
        return STATE_VERSION_NAME_RIGHTS;
    if (op->for_lock)
        return STATE_VERSION_LIMITS;
    return op->any_kind || op->no_data || op->acl.len > 0 ? STATE_VERSION_CLIENTS : STATE_VERSION_MIN;
}

static uint32_t of_rename(const struct op_rename *op)
{
    return op->user.root != 0 || op->backup_id != 0 ? STATE_VERSION_NAME_RIGHTS : STATE_VERSION_MIN;
}

static uint32_t of_write(const struct op_write *op)
{
    bool drops = op->count > 0 && op->edits[op->count - 1].kind == EDIT_DROP;
    if (op->end != WRITE_WHOLE)
        return STATE_VERSION_CLOSES;
    return drops ? STATE_VERSION_CLIENTS : STATE_VERSION_MIN;
}

static uint32_t of_any(const struct request *request)
{
    switch (request->kind) {
    case OP_SET_MEMBER:
        return STATE_VERSION_MEMBERS;
    case OP_SET_MEMBERS:
        return STATE_VERSION_MEMBERSHIP;
    case OP_SET_LIMITS:
        return STATE_VERSION_LIMITS;
    case OP_LOCK:
    case OP_UNLOCK:
        return STATE_VERSION_LOCKS;
    case OP_LINK:
        return STATE_VERSION_LINKS;
    case OP_RESTORE:
        return request->restore.create.any_kind ? STATE_VERSION_CLIENTS : STATE_VERSION_BACKUPS;
    case OP_SET_ACL:
    case OP_TAKE_SESSION:
    case OP_ADD_ID:
        return STATE_VERSION_CLIENTS;
    case OP_GRANT:
    case OP_REVOKE:
    case OP_REKEY:
        return STATE_VERSION_PRINCIPALS;
    case OP_CREATE:
        return of_create(&request->create);
    case OP_DELETE:
        return request->delete.type == DELETE_OWNED ? STATE_VERSION_NAME_RIGHTS : STATE_VERSION_MIN;
    case OP_RENAME:
        return of_rename(&request->rename);
    case OP_WRITE:
        return of_write(&request->write);
    case OP_CHECK:
        return request->check.expect_id != 0 ? STATE_VERSION_PATH_CHECKS : STATE_VERSION_MIN;
    case OP_CREATE_SESSION:
        if (request->create_session.principal != PRINCIPAL_MOUNT)
            return request->create_session.ids.len > 0 ? STATE_VERSION_CLIENT_PRINCIPALS : STATE_VERSION_PRINCIPALS;
        return request->create_session.ids.len > 0 ? STATE_VERSION_CLIENTS : STATE_VERSION_MIN;
    default:
        return STATE_VERSION_MIN;
    }
}

static uint32_t of_multi(const struct op_multi *op)
{
    uint32_t version = STATE_VERSION_MIN;
    size_t edits = 0;
    if (op->count > LIMIT_LARGE_MULTI)
        return version; /* too big in any */
    for (size_t i = 0; i < op->count; i++) {
        uint32_t needed = of_any(&op->ops[i]);
        version = needed > version ? needed : version;
        edits += op->ops[i].kind == OP_WRITE ? op->ops[i].write.count : 0;
    }
    bool large = op->count > LIMIT_MULTI_OPS || edits > LIMIT_EDITS;
    return large && version < STATE_VERSION_CLIENTS ? STATE_VERSION_CLIENTS : version;
}

bool state_knows(const struct state *state, const struct request *request)
{
    uint32_t needed = request->kind == OP_MULTI ? of_multi(&request->multi) : of_any(request);
    return state->version >= needed;
}
