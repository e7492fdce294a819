/* request_types.c - the table of request types: the state version that each needs, who may make it, whether a multi may
 * contain it, and its handler. A kind without a row is invalid. */
#include <string.h>

#include "proto/base/number.h"
#include "replica/state/apply/apply_internal.h"
#include "replica/state/internal.h"

/* The sender of an entry is exactly one of these. Rights to single znodes are checked by the handlers. */
enum sender {
    REPLICA = 1, /* an entry without a session */
    ADMIN = 2,   /* a session whose principal has full access */
    TEAM = 4,    /* a session whose principal is limited to its grants */
    CLIENT = 8,  /* a session of a ZooKeeper client, with any principal */
    NATIVE = REPLICA | ADMIN | TEAM,
    ANYONE = NATIVE | CLIENT
};

enum multi_rule { ALONE, IN_MULTI };

struct request_type {
    uint32_t version; /* In an earlier state version the request is invalid, as it is for the code of that version. */
    unsigned senders;
    enum multi_rule multi;
    int (*handle)(struct apply *apply, const struct request *request);
    /* Returns the version that the request's fields need, or 0 if `version` counts. May be NULL. */
    uint32_t (*version_of)(const struct request *request);
    /* A further condition on the sender. May be NULL. */
    bool (*permits)(const struct apply *apply, const struct request *request);
};

static const struct request_type *type_of(enum op_kind kind);

/* --- versions --- */

static uint32_t version_needed(const struct request *request)
{
    const struct request_type *type = type_of(request->kind);
    const uint32_t of_fields = type->version_of != NULL ? type->version_of(request) : 0;
    return of_fields != 0 ? of_fields : type->version;
}

static uint32_t of_create(const struct request *request)
{
    const struct op_create *op = &request->create;
    if (op->long_name.len > 0)
        return STATE_VERSION_LONG_NAMES;
    if (op->backup_id != 0)
        return STATE_VERSION_NAME_RIGHTS;
    if (op->for_lock)
        return STATE_VERSION_LIMITS;
    return op->any_kind || op->no_data || op->acl.len > 0 ? STATE_VERSION_CLIENTS : 0;
}

static uint32_t of_delete(const struct request *request)
{
    if (request->delete.type == DELETE_UNUSED)
        return STATE_VERSION_DELETE_UNUSED;
    if (request->delete.type == DELETE_UNBORN)
        return STATE_VERSION_DELETE_UNBORN;
    return request->delete.type == DELETE_OWNED ? STATE_VERSION_NAME_RIGHTS : 0;
}

static uint32_t of_rename(const struct request *request)
{
    return request->rename.user.root != 0 || request->rename.backup_id != 0 ? STATE_VERSION_NAME_RIGHTS : 0;
}

static uint32_t of_write(const struct request *request)
{
    const struct op_write *op = &request->write;
    for (size_t i = 0; i < op->count; i++)
        if (op->edits[i].kind == EDIT_GROW || op->edits[i].kind == EDIT_REMOVE_HEAD)
            return STATE_VERSION_SPARING_EDITS;
    if (op->end == WRITE_REOPENS)
        return STATE_VERSION_REOPENS;
    if (op->base.id != 0 || op->base.mzxid != 0)
        return STATE_VERSION_REWRITES;
    if (op->mtime_ns != 0 || op->ctime_ns != 0)
        return STATE_VERSION_WRITE_TIMES;
    if (op->end != WRITE_WHOLE)
        return STATE_VERSION_CLOSES;
    return op->count > 0 && op->edits[op->count - 1].kind == EDIT_DROP ? STATE_VERSION_CLIENTS : 0;
}

static uint32_t of_set_attr(const struct request *request)
{
    return request->set_attr.ctime_ns != 0 ? STATE_VERSION_WRITE_TIMES : 0;
}

static uint32_t of_check(const struct request *request)
{
    if (request->check.since_zxid != 0)
        return STATE_VERSION_READ_CHECKS;
    return request->check.expect_id != 0 ? STATE_VERSION_PATH_CHECKS : 0;
}

static uint32_t of_restore(const struct request *request)
{
    if (request->restore.create.long_name.len > 0)
        return STATE_VERSION_LONG_NAMES;
    return request->restore.create.any_kind ? 0 : STATE_VERSION_BACKUPS;
}

static uint32_t of_session(const struct request *request)
{
    const struct op_create_session *op = &request->create_session;
    if (op->least_id != 0)
        return STATE_VERSION_SESSION_IDS;
    if (op->host_id != 0)
        return STATE_VERSION_CREDENTIALS;
    if (op->timeout_ms > LIMIT_SESSION_TIMEOUT_MAX_MS)
        return STATE_VERSION_CLIENT_SESSIONS;
    if (op->principal != PRINCIPAL_MOUNT)
        return op->ids.len > 0 ? STATE_VERSION_CLIENT_PRINCIPALS : STATE_VERSION_PRINCIPALS;
    return op->ids.len > 0 ? STATE_VERSION_CLIENTS : 0;
}

/* Before that version, the fields of an origin are ignored, as they are by replicas that do not know them. */
static uint32_t of_credential(const struct request *request)
{
    if (request->credential.action == CREDENTIAL_END_SESSION)
        return STATE_VERSION_END_SESSION;
    return request->credential.action >= CREDENTIAL_RENEW ? STATE_VERSION_ORIGINS : 0;
}

static uint32_t of_take(const struct request *request)
{
    if (request->take_session.principal != 0)
        return STATE_VERSION_ZK_ORIGIN;
    return request->take_session.timeout_ms > LIMIT_SESSION_TIMEOUT_MAX_MS ? STATE_VERSION_CLIENT_SESSIONS : 0;
}

static uint32_t of_lock(const struct request *request)
{
    return request->lock.nested ? STATE_VERSION_NESTED_LOCKS : 0;
}

static uint32_t of_add_id(const struct request *request)
{
    return request->add_id.principal != 0 ? STATE_VERSION_CLIENT_SESSIONS : 0;
}

static uint32_t of_limits(const struct request *request)
{
    const struct op_set_limits *op = &request->set_limits;
    return (op->mask & LIMITS_FILE) != 0 || op->file_bytes != 0 ? STATE_VERSION_DRAFTS : 0;
}

static uint32_t of_multi(const struct request *request)
{
    const struct op_multi *op = &request->multi;
    uint32_t version = 0;
    size_t edits = 0;
    if (op->count > LIMIT_LARGE_MULTI)
        return 0; /* It is too big in every version. */
    for (size_t i = 0; i < op->count; i++) {
        const uint32_t needed = op->ops[i].kind == OP_MULTI ? 0 : version_needed(&op->ops[i]);
        version = needed > version ? needed : version;
        edits += op->ops[i].kind == OP_WRITE ? op->ops[i].write.count : 0;
    }
    const bool large = op->count > LIMIT_MULTI_OPS || edits > LIMIT_EDITS;
    return large && version < STATE_VERSION_CLIENTS ? STATE_VERSION_CLIENTS : version;
}

bool state_knows(const struct state *state, const struct request *request)
{
    return state->version >= version_needed(request) &&
           (request->drafted == 0 || state->version >= STATE_VERSION_DRAFTS) &&
           (!request->beside_draft || state->version >= STATE_VERSION_BESIDE_DRAFT);
}

/* --- senders --- */

static enum sender sender_of(const struct apply *apply)
{
    if (apply->entry->session == 0)
        return REPLICA;
    if (apply->client != NULL)
        return CLIENT;
    return apply->actor.limits == NULL ? ADMIN : TEAM;
}

static bool is_permitted(const struct apply *apply, const struct request *request)
{
    const struct request_type *type = type_of(request->kind);
    return (type->senders & sender_of(apply)) != 0 && (type->permits == NULL || type->permits(apply, request));
}

static bool permits_multi(const struct apply *apply, const struct request *request)
{
    for (size_t i = 0; i < request->multi.count; i++)
        if (!is_permitted(apply, &request->multi.ops[i]))
            return false;
    return true;
}

/* A session may close only itself. */
static bool permits_close(const struct apply *apply, const struct request *request)
{
    return sender_of(apply) == REPLICA || apply->entry->session == request->close_session.session;
}

static bool permits_rekey(const struct apply *apply, const struct request *request)
{
    (void)request;
    return sender_of(apply) != REPLICA || apply->state->version >= STATE_VERSION_NEXT_MOUNT_KEY;
}

/* The default limit follows the members' memory, so only the replicas set it. */
static bool permits_limits(const struct apply *apply, const struct request *request)
{
    return sender_of(apply) == REPLICA || (request->set_limits.mask & LIMITS_TREE_DEFAULT) == 0;
}

/* --- handlers --- */

/* Defines on_NAME, which passes the request's FIELD to apply_NAME. */
#define HANDLER(NAME, FIELD)                                                                                           \
    static int on_##NAME(struct apply *apply, const struct request *request)                                           \
    {                                                                                                                  \
        return apply_##NAME(apply, &request->FIELD);                                                                   \
    }

HANDLER(create, create)
HANDLER(delete, delete)
HANDLER(write, write)
HANDLER(set_attr, set_attr)
HANDLER(rename, rename)
HANDLER(set_xattr, xattr)
HANDLER(remove_xattr, xattr)
HANDLER(set_policy, set_policy)
HANDLER(set_quota, set_quota)
HANDLER(check, check)
HANDLER(create_session, create_session)
HANDLER(close_session, close_session)
HANDLER(set_member, set_member)
HANDLER(lock, lock)
HANDLER(unlock, unlock)
HANDLER(link, link)
HANDLER(set_acl, set_acl)
HANDLER(restore, restore)
HANDLER(take_session, take_session)
HANDLER(add_id, add_id)
HANDLER(grant, grant)
HANDLER(revoke, revoke)
HANDLER(rekey, rekey)
HANDLER(set_members, set_members)
HANDLER(draft, draft)
HANDLER(credential, credential)

static int on_noop(struct apply *apply, const struct request *request)
{
    (void)apply;
    (void)request;
    return ERR_OK;
}

static int on_result(struct apply *apply, const struct request *request)
{
    const struct op_result *op = &request->result;
    if (op->draft_size != 0)
        apply_refuse_draft(apply, op->draft_size, (int)op->code);
    apply->result->failed = op->failed;
    apply->result->id = op->id;
    return (int)op->code;
}

static int on_set_state_version(struct apply *apply, const struct request *request)
{
    if (request->state_version > STATE_VERSION)
        return ERR_BAD_FORMAT;
    if (request->state_version < apply->state->version)
        return ERR_INVALID; /* The version is never lowered. */
    apply->state->version = request->state_version;
    return ERR_OK;
}

/* TTLs have run on, as through an election of ZooKeeper. The ids of the sessions continue from the clock, because other
 * members may have given out ids that the converted one never saw. */
static void end_pending(struct apply *apply)
{
    enum { NS_PER_US = 1000 };
    struct state *state = apply->state;
    state->zk_origin.begun_zxid = state->zxid;
    if (apply->now_ns > 0)
        state->next_session = number_max(state->next_session, (uint64_t)apply->now_ns / NS_PER_US);
}

static int on_set_cluster(struct apply *apply, const struct request *request)
{
    if (state_is_pending(apply->state))
        end_pending(apply);
    else if (apply->state->version >= STATE_VERSION_BACKUPS)
        expiry_postpone(apply->state, (int64_t)((uint64_t)apply->state->stamp_ns - (uint64_t)apply->before_ns));
    memcpy(apply->state->cluster, request->set_cluster.id, sizeof request->set_cluster.id);
    return ERR_OK;
}

static int on_set_limits(struct apply *apply, const struct request *request)
{
    return tree_limit_set(apply->state, &request->set_limits);
}

/* A ZooKeeper client gets an outcome for each operation that a multi could contain. */
static int handle(struct apply *apply, const struct request *request)
{
    const struct request_type *type = type_of(request->kind);
    const struct result *result = apply->result;
    const int code = type->handle(apply, request);
    apply->renames |= request->kind == OP_RENAME || request->kind == OP_LINK;
    if (code != ERR_OK || type->multi != IN_MULTI || apply->changes == NULL || !apply->changes->for_clients)
        return code;
    const bool none = request->kind == OP_DELETE || request->kind == OP_CHECK;
    const struct node *node = none ? NULL : tree_node(apply->state, result->id);
    if (node != NULL && node_children(node) > 0)
        ancestry_flush(apply->state); /* The outcome has the directory's sums. */
    changes_add_outcome(apply->changes, node, (struct bytes){result->name, result->name_len});
    return ERR_OK;
}

/* A ZooKeeper client's paths begin at the root, so the size of the request limits how many levels are walked. Other
 * sessions can name a directory of any depth by its id. */
static int on_multi(struct apply *apply, const struct request *request)
{
    if (request->multi.count > LIMIT_MULTI_OPS && (sender_of(apply) & (ADMIN | TEAM)) != 0 &&
        apply->state->version >= STATE_VERSION_MULTI_LIMIT)
        return ERR_TOO_BIG;
    for (size_t i = 0; i < request->multi.count; i++) {
        const int code = handle(apply, &request->multi.ops[i]);
        if (code != ERR_OK) {
            apply->result->failed = (uint32_t)i;
            return code;
        }
    }
    return ERR_OK;
}

/* --- the table --- */

static const struct request_type types[] = {
    [OP_NOOP] = {STATE_VERSION_MIN, ANYONE, ALONE, on_noop, NULL, NULL},
    [OP_CREATE] = {STATE_VERSION_MIN, ANYONE, IN_MULTI, on_create, of_create, NULL},
    [OP_DELETE] = {STATE_VERSION_MIN, ANYONE, IN_MULTI, on_delete, of_delete, NULL},
    [OP_WRITE] = {STATE_VERSION_MIN, ANYONE, IN_MULTI, on_write, of_write, NULL},
    [OP_SET_ATTR] = {STATE_VERSION_MIN, NATIVE, IN_MULTI, on_set_attr, of_set_attr, NULL},
    [OP_RENAME] = {STATE_VERSION_MIN, NATIVE, IN_MULTI, on_rename, of_rename, NULL},
    [OP_SET_XATTR] = {STATE_VERSION_MIN, NATIVE, IN_MULTI, on_set_xattr, NULL, NULL},
    [OP_REMOVE_XATTR] = {STATE_VERSION_MIN, NATIVE, IN_MULTI, on_remove_xattr, NULL, NULL},
    [OP_SET_POLICY] = {STATE_VERSION_MIN, NATIVE, IN_MULTI, on_set_policy, NULL, NULL},
    [OP_SET_QUOTA] = {STATE_VERSION_MIN, ANYONE, IN_MULTI, on_set_quota, NULL, NULL},
    [OP_CHECK] = {STATE_VERSION_MIN, ANYONE, IN_MULTI, on_check, of_check, NULL},
    [OP_MULTI] = {STATE_VERSION_MIN, ANYONE, ALONE, on_multi, of_multi, permits_multi},
    [OP_CREATE_SESSION] = {STATE_VERSION_MIN, REPLICA, ALONE, on_create_session, of_session, NULL},
    [OP_CLOSE_SESSION] = {STATE_VERSION_MIN, ANYONE, ALONE, on_close_session, NULL, permits_close},
    [OP_SET_STATE_VERSION] = {STATE_VERSION_MIN, REPLICA, ALONE, on_set_state_version, NULL, NULL},
    [OP_SET_CLUSTER] = {STATE_VERSION_MIN, REPLICA, ALONE, on_set_cluster, NULL, NULL},
    [OP_SET_MEMBER] = {STATE_VERSION_MEMBERS, REPLICA, ALONE, on_set_member, NULL, NULL},
    [OP_LOCK] = {STATE_VERSION_LOCKS, NATIVE, ALONE, on_lock, of_lock, NULL},
    [OP_UNLOCK] = {STATE_VERSION_LOCKS, NATIVE, ALONE, on_unlock, NULL, NULL},
    [OP_LINK] = {STATE_VERSION_LINKS, NATIVE, IN_MULTI, on_link, NULL, NULL},
    [OP_SET_ACL] = {STATE_VERSION_CLIENTS, ANYONE, IN_MULTI, on_set_acl, NULL, NULL},
    [OP_RESTORE] = {STATE_VERSION_CLIENTS, NATIVE, IN_MULTI, on_restore, of_restore, NULL},
    [OP_TAKE_SESSION] = {STATE_VERSION_CLIENTS, REPLICA, ALONE, on_take_session, of_take, NULL},
    [OP_ADD_ID] = {STATE_VERSION_CLIENTS, CLIENT, ALONE, on_add_id, of_add_id, NULL},
    [OP_GRANT] = {STATE_VERSION_PRINCIPALS, ADMIN, ALONE, on_grant, NULL, NULL},
    [OP_REVOKE] = {STATE_VERSION_PRINCIPALS, ADMIN, ALONE, on_revoke, NULL, NULL},
    [OP_REKEY] = {STATE_VERSION_PRINCIPALS, REPLICA | ADMIN, ALONE, on_rekey, NULL, permits_rekey},
    [OP_SET_MEMBERS] = {STATE_VERSION_MEMBERSHIP, REPLICA | ADMIN, ALONE, on_set_members, NULL, NULL},
    [OP_SET_LIMITS] = {STATE_VERSION_LIMITS, REPLICA | ADMIN, ALONE, on_set_limits, of_limits, permits_limits},
    [OP_DRAFT] = {STATE_VERSION_DRAFTS, ADMIN | TEAM | CLIENT, ALONE, on_draft, NULL, NULL},
    [OP_RESULT] = {STATE_VERSION_RESULTS, ADMIN | TEAM | CLIENT, ALONE, on_result, NULL, NULL},
    [OP_CREDENTIAL] = {STATE_VERSION_CREDENTIALS, NATIVE, ALONE, on_credential, of_credential, NULL},
};

/* An unknown kind gets an empty row, which no sender may use. */
static const struct request_type *type_of(enum op_kind kind)
{
    static const struct request_type unknown;
    return (size_t)kind < sizeof types / sizeof *types ? &types[kind] : &unknown;
}

bool request_fits_multi(enum op_kind kind)
{
    return type_of(kind)->multi == IN_MULTI;
}

int apply_request(struct apply *apply, const struct request *request)
{
    if (!state_knows(apply->state, request))
        return ERR_INVALID;
    const int code = request_check_all(request, file_size_max(apply->state->version), &apply->result->failed);
    if (code != ERR_OK)
        return code;
    return is_permitted(apply, request) ? handle(apply, request) : ERR_NOT_PERMITTED;
}
