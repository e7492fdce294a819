#include <string.h>

#include "replica/state/apply/apply_internal.h"
#include "replica/state/base/membership.h"
#include "replica/state/internal.h"

static bool has_nul(struct bytes bytes)
{
    return bytes.len > 0 && memchr(bytes.at, 0, bytes.len) != NULL;
}

int target_check(struct bytes target)
{
    if (target.len == 0 || has_nul(target))
        return ERR_INVALID;
    return target.len < LIMIT_PATH_BYTES ? ERR_OK : ERR_NAME_TOO_LONG;
}

int host_check(struct bytes host)
{
    return host.len > LIMIT_HOST_BYTES || has_nul(host) ? ERR_INVALID : ERR_OK;
}

int timeout_check(uint32_t timeout_ms, bool client)
{
    const uint32_t max_ms = client ? LIMIT_CLIENT_TIMEOUT_MAX_MS : LIMIT_SESSION_TIMEOUT_MAX_MS;
    bool within = timeout_ms >= LIMIT_SESSION_TIMEOUT_MIN_MS && timeout_ms <= max_ms;
    return within ? ERR_OK : ERR_INVALID;
}

static int where_check(struct where at)
{
    if (at.id == 0 || at.id > LIMIT_NODE_ID)
        return ERR_INVALID;
    return path_check(at.path);
}

static int version_check(struct where at, int64_t version)
{
    return version < NO_VERSION_CHECK ? ERR_INVALID : where_check(at);
}

/* A name to be made: sequential ones may be empty, "." or ".." before the number is put in. */
static int place_check(struct where at, const struct lifetime *lifetime)
{
    if (lifetime->ttl_ms > LIMIT_TTL_MS || (lifetime->ephemeral && lifetime->container))
        return ERR_INVALID;
    if (!lifetime->sequential)
        return at.path.len == 0 ? ERR_INVALID : where_check(at);
    struct bytes before, last;
    path_split(at.path, &before, &last);
    if (at.path.len > LIMIT_PATH_BYTES)
        return ERR_NAME_TOO_LONG;
    if (bytes_begin_with(at.path, "/") || has_nul(last) || lifetime->sequence_at > last.len)
        return ERR_INVALID;
    if (last.len > LIMIT_NAME_BYTES - SEQUENCE_DIGITS)
        return ERR_NAME_TOO_LONG;
    return where_check((struct where){at.id, before});
}

static int new_znode_check(const struct op_create *op, uint64_t max_data)
{
    bool file = op->kind == KIND_FILE;
    if (op->kind < KIND_DIRECTORY || op->kind > KIND_SYMLINK || op->mode > 07777)
        return ERR_INVALID;
    if (!file && (op->unborn || op->open_existing))
        return ERR_INVALID;
    if (op->lifetime.container && op->kind != KIND_DIRECTORY)
        return ERR_INVALID;
    if (op->data.len > max_data)
        return ERR_TOO_BIG;
    if ((op->any_kind && op->kind != KIND_DIRECTORY) || (op->no_data && op->data.len > 0))
        return ERR_INVALID;
    if (op->long_name.len > LIMIT_LONG_NAME_BYTES - (op->lifetime.sequential ? SEQUENCE_DIGITS : 0))
        return ERR_NAME_TOO_LONG;
    if (has_nul(op->long_name) || (op->long_name.len > 0 && op->kind == KIND_SYMLINK))
        return ERR_INVALID;
    int code = acl_check(op->acl);
    return code == ERR_OK && op->kind == KIND_SYMLINK ? target_check(op->data) : code;
}

static int create_check(const struct op_create *op, uint64_t max_data)
{
    int code = new_znode_check(op, max_data);
    return code == ERR_OK ? place_check(op->at, &op->lifetime) : code;
}

/* What is replaced may be the root, or named by its id. */
static int restore_check(const struct op_restore *op, uint64_t max_data)
{
    const struct op_create *create = &op->create;
    const struct lifetime *lifetime = &create->lifetime;
    if (create->unborn || create->open_existing || create->for_lock || lifetime->sequential || lifetime->ephemeral ||
        op->sequence > LIMIT_SEQUENCE + 1)
        return ERR_INVALID;
    int code = new_znode_check(create, max_data);
    if (code != ERR_OK)
        return code;
    return op->replace && create->at.path.len == 0 ? where_check(create->at) : place_check(create->at, lifetime);
}

static int delete_check(const struct op_delete *op)
{
    return op->type > DELETE_UNUSED ? ERR_INVALID : version_check(op->at, op->version);
}

static int write_check(const struct op_write *op, uint64_t max_data)
{
    if (op->count > LIMIT_EDITS)
        return ERR_TOO_BIG;
    for (size_t i = 0; i < op->count; i++) {
        const struct edit *edit = &op->edits[i];
        if (edit->kind < EDIT_PUT || edit->kind > EDIT_REMOVE_HEAD || (edit->kind == EDIT_DROP && i + 1 < op->count))
            return ERR_INVALID;
        if (edit->kind == EDIT_REMOVE_HEAD && (i > 0 || edit->data.len != HEAD_MARK_BYTES))
            return ERR_INVALID;
        uint64_t start = edit->kind == EDIT_APPEND || edit->kind == EDIT_REMOVE_HEAD ? 0 : edit->offset;
        if (start > max_data || edit->data.len > max_data - start)
            return ERR_TOO_BIG;
    }
    return op->end > WRITE_REOPENS ? ERR_INVALID : version_check(op->at, op->version);
}

static int condition_check(const struct op_check *op)
{
    if (op->unchanged.len > LIMIT_CHECKED_BYTES)
        return ERR_TOO_BIG;
    if (op->since_zxid != 0 ? op->expect_id == 0 || op->unchanged.len % sizeof(uint64_t) != 0 : op->unchanged.len > 0)
        return ERR_INVALID;
    if (op->expect_id != 0 && (op->must_not_exist || op->version != NO_VERSION_CHECK))
        return ERR_INVALID;
    return version_check(op->at, op->version);
}

static int set_attr_check(const struct op_set_attr *op)
{
    const uint32_t all = ATTR_MTIME_NOW * 2 - 1;
    const uint32_t atime = ATTR_ATIME | ATTR_ATIME_NOW, mtime = ATTR_MTIME | ATTR_MTIME_NOW;
    if (op->mask > all || (op->mask & atime) == atime || (op->mask & mtime) == mtime)
        return ERR_INVALID;
    if ((op->mask & ATTR_MODE) != 0 && op->mode > 07777)
        return ERR_INVALID;
    return version_check(op->at, op->aversion);
}

static bool says_anything(const struct lifetime *lifetime)
{
    return lifetime->sequential || lifetime->ephemeral || lifetime->container || lifetime->ttl_ms > 0;
}

static int rename_check(const struct op_rename *op)
{
    if (op->flag > RENAME_SWAP || (op->flag == RENAME_SWAP && says_anything(&op->lifetime)))
        return ERR_INVALID;
    if (op->user.groups.len % sizeof(uint32_t) != 0 || op->user.groups.len / sizeof(uint32_t) > LIMIT_USER_GROUPS)
        return ERR_INVALID;
    int code = where_check(op->from);
    if (code != ERR_OK)
        return code;
    return op->flag == RENAME_SWAP ? where_check(op->to) : place_check(op->to, &op->lifetime);
}

static int link_check(const struct op_link *op)
{
    int code = where_check(op->of);
    return code == ERR_OK ? place_check(op->at, &(struct lifetime){0}) : code;
}

static int xattr_check(const struct op_xattr *op)
{
    int code = xattr_name_check(op->name);
    if (code != ERR_OK)
        return code;
    if (op->value.len > LIMIT_XATTR_VALUE_BYTES)
        return ERR_XATTR_SPACE;
    return op->flag > XATTR_MUST_REPLACE ? ERR_INVALID : where_check(op->at);
}

static int policy_check(const struct op_set_policy *op)
{
    if (op->policy.len > LIMIT_POLICY_BYTES)
        return ERR_TOO_BIG;
    return has_nul(op->policy) ? ERR_INVALID : where_check(op->at);
}

static int set_acl_check(const struct op_set_acl *op)
{
    int code = op->others > 07 ? ERR_INVALID : acl_check(op->acl);
    return code == ERR_OK ? version_check(op->at, op->aversion) : code;
}

static int create_session_check(const struct op_create_session *op)
{
    int code = timeout_check(op->timeout_ms, op->ids.len > 0);
    if (code == ERR_OK)
        code = op->host_id != 0 && op->ids.len > 0 ? ERR_INVALID : host_check(op->host);
    return code == ERR_OK ? ids_check(op->ids) : code;
}

static int take_session_check(const struct op_take_session *op)
{
    if (op->session == 0 || op->ids.len == 0)
        return ERR_INVALID;
    int code = timeout_check(op->timeout_ms, op->ids.len > 0);
    return code == ERR_OK ? ids_check(op->ids) : code;
}

static int close_session_check(const struct op_close_session *op)
{
    bool known = op->reason == CLOSE_BY_OWNER || op->reason == CLOSE_EXPIRED;
    return known && op->session != 0 ? ERR_OK : ERR_INVALID;
}

static int set_cluster_check(const struct op_set_cluster *op)
{
    static const uint8_t none[CLUSTER_ID_BYTES];
    return memcmp(op->id, none, sizeof none) == 0 ? ERR_INVALID : ERR_OK;
}

int set_member_check(const struct op_set_member *op)
{
    static const uint8_t none[INCARNATION_BYTES];
    bool sane = op->id > 0 && op->id <= LIMIT_REPLICA_ID && memcmp(op->incarnation, none, sizeof none) != 0;
    return sane ? ERR_OK : ERR_INVALID;
}

static int set_members_check(const struct op_set_members *op)
{
    struct membership members;
    char place[MEMBER_PLACE_BYTES];
    struct member_place to;
    if (op->code > ERR_TOO_MANY_NAMES || (op->list.len > 0 && membership_read(op->list, &members) != ERR_OK))
        return ERR_INVALID;
    if (op->change == 0)
        return op->list.len > 0 ? ERR_OK : ERR_INVALID;
    if (op->id == 0 || op->id > LIMIT_REPLICA_ID || (op->change == MEMBER_REMOVE) != (op->place.len == 0) ||
        op->place.len >= sizeof place || has_nul(op->place))
        return ERR_INVALID;
    if (op->change == MEMBER_REMOVE)
        return ERR_OK;
    memcpy(place, op->place.at, op->place.len);
    place[op->place.len] = '\0';
    return member_place_read(place, &to) ? ERR_OK : ERR_INVALID;
}

int command_check(struct bytes command)
{
    return command.len > LIMIT_COMMAND_BYTES || has_nul(command) ? ERR_INVALID : ERR_OK;
}

int range_check(enum lock_space space, uint64_t start, uint64_t end)
{
    bool whole = start == 0 && end == UINT64_MAX;
    return (space == LOCK_FLOCK && whole) || (space == LOCK_POSIX && start <= end) ? ERR_OK : ERR_INVALID;
}

static int lock_check(const struct op_lock *op)
{
    if (op->id == 0 || op->id > LIMIT_NODE_ID || command_check(op->command) != ERR_OK)
        return ERR_INVALID;
    return range_check(op->space, op->start, op->end);
}

static int unlock_check(const struct op_unlock *op)
{
    if (op->id == 0 || op->id > LIMIT_NODE_ID)
        return ERR_INVALID;
    switch (op->scope) {
    case UNLOCK_RANGE:
        return range_check(op->space, op->start, op->end);
    case UNLOCK_OWNER:
        return op->space == LOCK_FLOCK || op->space == LOCK_POSIX ? ERR_OK : ERR_INVALID;
    case UNLOCK_HANDLE:
    case UNLOCK_WAITER:
        return ERR_OK;
    default:
        return ERR_INVALID;
    }
}

static int grant_check(const struct op_grant *op)
{
    int code = principal_name_check(op->name);
    if (code == ERR_OK && op->key.len > 0)
        code = principal_key_check(op->key);
    return code == ERR_OK ? where_check(op->at) : code;
}

static int revoke_check(const struct op_revoke *op)
{
    int code = principal_name_check(op->name);
    return code == ERR_OK && (op->at.id != 0 || op->at.path.len > 0) ? where_check(op->at) : code;
}

static int rekey_check(const struct op_rekey *op)
{
    int code = principal_name_check(op->name);
    return code == ERR_OK && op->key.len > 0 ? principal_key_check(op->key) : code;
}

static int credential_check(const struct op_credential *op)
{
    switch (op->action) {
    case CREDENTIAL_INVITE:
        if (op->lifetime_ms > LIMIT_INVITATION_MS || (op->seal.len != 0 && op->seal.len != CREDENTIAL_SEAL_BYTES) ||
            (op->name.len > 0 && principal_name_check(op->name) != ERR_OK))
            return ERR_INVALID;
        return principal_key_check(op->key);
    case CREDENTIAL_WITHDRAW:
    case CREDENTIAL_END_SESSION:
        return ERR_OK;
    case CREDENTIAL_ADD_HOST:
        return host_name_check(op->name) == ERR_OK ? principal_key_check(op->key) : ERR_INVALID;
    case CREDENTIAL_ANNOUNCE:
        return op->replica <= LIMIT_REPLICA_ID ? host_check(op->name) : ERR_INVALID;
    case CREDENTIAL_RENEW:
        return op->under != 0 && op->id != 0 ? principal_key_check(op->key) : ERR_INVALID;
    case CREDENTIAL_BIND:
        return op->under != 0 ? ERR_OK : ERR_INVALID;
    case CREDENTIAL_REVOKE:
    case CREDENTIAL_PRUNE:
        return host_name_check(op->name);
    case CREDENTIAL_RETIRE_SHARED:
    case CREDENTIAL_RETIRE_OLD:
        return principal_name_check(op->name);
    case CREDENTIAL_SEEN:
        return credential_sighting_check(op->address, op->release);
    default:
        return ERR_INVALID;
    }
}

static int draft_check(const struct op_draft *op)
{
    if (op->size > LIMIT_DRAFT_BYTES)
        return ERR_TOO_BIG;
    return op->data.len == 0 || op->offset > op->size || op->data.len > op->size - op->offset ? ERR_INVALID : ERR_OK;
}

static int result_check(const struct op_result *op)
{
    const bool is_final = op->code <= INT32_MAX && op->code != ERR_LOCK_WAITS;
    return is_final && (op->draft_size == 0 || (op->code == ERR_ACCESS && op->draft_size <= LIMIT_DRAFT_BYTES))
               ? ERR_OK
               : ERR_INVALID;
}

static int multi_check(const struct op_multi *op, uint64_t max_data, uint32_t *failed)
{
    if (op->count > LIMIT_LARGE_MULTI)
        return ERR_TOO_BIG;
    size_t closes = 0;
    for (size_t i = 0; i < op->count; i++) {
        closes += op->ops[i].kind == OP_WRITE && op->ops[i].write.end >= WRITE_CLOSES;
        int code = closes > 1 || !request_fits_multi(op->ops[i].kind)
                       ? ERR_INVALID
                       : request_check_all(&op->ops[i], max_data, failed);
        *failed = (uint32_t)i;
        if (code != ERR_OK)
            return code;
    }
    *failed = 0;
    return ERR_OK;
}

int request_check_all(const struct request *request, uint64_t max_data, uint32_t *failed)
{
    switch (request->kind) {
    case OP_NOOP:
        return ERR_OK;
    case OP_MULTI:
        return multi_check(&request->multi, max_data, failed);
    case OP_CREATE_SESSION:
        return create_session_check(&request->create_session);
    case OP_CLOSE_SESSION:
        return close_session_check(&request->close_session);
    case OP_SET_STATE_VERSION:
        return request->state_version == 0 ? ERR_INVALID : ERR_OK;
    case OP_SET_CLUSTER:
        return set_cluster_check(&request->set_cluster);
    case OP_SET_MEMBER:
        return set_member_check(&request->set_member);
    case OP_SET_MEMBERS:
        return set_members_check(&request->set_members);
    case OP_SET_LIMITS:
        return set_limits_check(&request->set_limits);
    case OP_DRAFT:
        return draft_check(&request->draft);
    case OP_RESULT:
        return result_check(&request->result);
    case OP_LOCK:
        return lock_check(&request->lock);
    case OP_UNLOCK:
        return unlock_check(&request->unlock);
    case OP_TAKE_SESSION:
        return take_session_check(&request->take_session);
    case OP_ADD_ID:
        return request->add_id.ids.len == 0 ? ERR_INVALID : ids_check(request->add_id.ids);
    case OP_GRANT:
        return grant_check(&request->grant);
    case OP_REVOKE:
        return revoke_check(&request->revoke);
    case OP_CREDENTIAL:
        return credential_check(&request->credential);
    case OP_REKEY:
        return rekey_check(&request->rekey);
    case OP_CREATE:
        return create_check(&request->create, max_data);
    case OP_DELETE:
        return delete_check(&request->delete);
    case OP_WRITE:
        return write_check(&request->write, max_data);
    case OP_SET_ATTR:
        return set_attr_check(&request->set_attr);
    case OP_RENAME:
        return rename_check(&request->rename);
    case OP_SET_XATTR:
    case OP_REMOVE_XATTR:
        return xattr_check(&request->xattr);
    case OP_SET_POLICY:
        return policy_check(&request->set_policy);
    case OP_SET_QUOTA:
        return where_check(request->set_quota.at);
    case OP_LINK:
        return link_check(&request->link);
    case OP_SET_ACL:
        return set_acl_check(&request->set_acl);
    case OP_RESTORE:
        return restore_check(&request->restore, max_data);
    case OP_CHECK:
        return condition_check(&request->check);
    }
    return ERR_INVALID;
}

/* A drafted request is checked when it is applied, since its fields are not known before. */
int request_check(const struct request *request)
{
    uint32_t failed;
    if (request->drafted != 0)
        return request->kind == OP_MULTI || request_fits_multi(request->kind) ? ERR_OK : ERR_INVALID;
    return request_check_all(request, LIMIT_FILE_BYTES, &failed);
}
