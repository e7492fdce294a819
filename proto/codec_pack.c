/* Requests: plain structs → protobuf's. */
#include "proto/codec_internal.h"

#include <assert.h>

Pact__Where *pack_where(struct arena *arena, const struct where *from)
{
    NEW(Pact__Where, where);
    to->id = from->id;
    to->path = pack_bytes(from->path);
    return to;
}

Pact__Author *pack_author(const struct author *from, Pact__Author *to)
{
    if (from->pid == 0)
        return NULL;
    *to = (Pact__Author)PACT__AUTHOR__INIT;
    to->uid = from->uid;
    to->pid = from->pid;
    to->command = pack_bytes((struct bytes){from->command, strnlen(from->command, LIMIT_AUTHOR_COMMAND_BYTES)});
    return to;
}

Pact__Author *pack_new_author(struct arena *arena, const struct author *from)
{
    Pact__Author *to = arena_alloc(arena, sizeof *to);
    return to == NULL ? NULL : pack_author(from, to);
}

/* NULL: a persistent znode's lifetime is left out. */
static Pact__Lifetime *pack_lifetime(struct arena *arena, const struct lifetime *from)
{
    if (!from->sequential && !from->ephemeral && !from->container && from->ttl_ms == 0 && from->sequence_at == 0)
        return NULL;
    NEW(Pact__Lifetime, lifetime);
    to->sequential = from->sequential;
    to->sequence_at = from->sequence_at;
    to->ephemeral = from->ephemeral;
    to->container = from->container;
    to->ttl_ms = from->ttl_ms;
    return to;
}

static Pact__Create *pack_create(struct arena *arena, const struct op_create *from)
{
    NEW(Pact__Create, create);
    to->at = pack_where(arena, &from->at);
    to->kind = from->kind;
    to->mode = from->mode;
    to->uid = from->uid;
    to->gid = from->gid;
    to->lifetime = pack_lifetime(arena, &from->lifetime);
    to->unborn = from->unborn;
    to->open_existing = from->open_existing;
    to->data = pack_bytes(from->data);
    to->any_kind = from->any_kind;
    to->no_data = from->no_data;
    to->backup_id = from->backup_id;
    to->for_lock = from->for_lock;
    to->long_name = pack_bytes(from->long_name);
    to->acl = pack_bytes(from->acl);
    return to;
}

static Pact__Delete *pack_delete(struct arena *arena, const struct op_delete *from)
{
    NEW(Pact__Delete, delete);
    to->at = pack_where(arena, &from->at);
    to->type = from->type;
    to->version = from->version;
    to->expect_id = from->expect_id;
    to->expect_zxid = from->expect_zxid;
    return to;
}

static Pact__Edit *pack_edit(struct arena *arena, const struct edit *from)
{
    NEW(Pact__Edit, edit);
    to->kind = from->kind;
    to->offset = from->offset;
    to->data = pack_bytes(from->data);
    return to;
}

static Pact__Write *pack_write(struct arena *arena, const struct op_write *from)
{
    NEW(Pact__Write, write);
    to->at = pack_where(arena, &from->at);
    to->version = from->version;
    to->edits = arena_alloc(arena, from->count * sizeof(Pact__Edit *));
    for (size_t i = 0; i < from->count && !arena->full; i++)
        to->edits[i] = pack_edit(arena, &from->edits[i]);
    to->n_edits = from->count;
    to->end = from->end;
    to->mtime_ns = from->mtime_ns;
    to->ctime_ns = from->ctime_ns;
    to->base_id = from->base.id;
    to->base_zxid = from->base.mzxid;
    return to;
}

static Pact__SetAttr *pack_set_attr(struct arena *arena, const struct op_set_attr *from)
{
    NEW(Pact__SetAttr, set_attr);
    to->at = pack_where(arena, &from->at);
    to->aversion = from->aversion;
    to->mask = from->mask;
    to->mode = from->mode;
    to->uid = from->uid;
    to->gid = from->gid;
    to->atime_ns = from->atime_ns;
    to->mtime_ns = from->mtime_ns;
    to->ctime_ns = from->ctime_ns;
    return to;
}

static Pact__Rename *pack_rename(struct arena *arena, const struct op_rename *from)
{
    NEW(Pact__Rename, rename);
    to->from = pack_where(arena, &from->from);
    to->to = pack_where(arena, &from->to);
    to->flag = from->flag;
    to->lifetime = pack_lifetime(arena, &from->lifetime);
    to->expect_from_id = from->expect_from_id;
    to->backup_id = from->backup_id;
    to->user_root = from->user.root;
    to->user_uid = from->user.uid;
    to->user_gid = from->user.gid;
    to->user_groups = pack_bytes(from->user.groups);
    return to;
}

static Pact__Xattr *pack_xattr(struct arena *arena, const struct op_xattr *from)
{
    NEW(Pact__Xattr, xattr);
    to->at = pack_where(arena, &from->at);
    to->name = pack_bytes(from->name);
    to->value = pack_bytes(from->value);
    to->flag = from->flag;
    return to;
}

static Pact__SetPolicy *pack_set_policy(struct arena *arena, const struct op_set_policy *from)
{
    NEW(Pact__SetPolicy, set_policy);
    to->at = pack_where(arena, &from->at);
    to->policy = pack_bytes(from->policy);
    return to;
}

static Pact__SetQuota *pack_set_quota(struct arena *arena, const struct op_set_quota *from)
{
    NEW(Pact__SetQuota, set_quota);
    to->at = pack_where(arena, &from->at);
    to->max_bytes = from->max_bytes;
    to->max_nodes = from->max_nodes;
    return to;
}

static Pact__Link *pack_link(struct arena *arena, const struct op_link *from)
{
    NEW(Pact__Link, link);
    to->of = pack_where(arena, &from->of);
    to->at = pack_where(arena, &from->at);
    return to;
}

static Pact__SetAcl *pack_set_acl(struct arena *arena, const struct op_set_acl *from)
{
    NEW(Pact__SetAcl, set_acl);
    to->at = pack_where(arena, &from->at);
    to->aversion = from->aversion;
    to->acl = pack_bytes(from->acl);
    to->others = from->others;
    return to;
}

static Pact__Restore *pack_restore(struct arena *arena, const struct op_restore *from)
{
    NEW(Pact__Restore, restore);
    to->create = pack_create(arena, &from->create);
    to->replace = from->replace;
    to->version = from->version;
    to->aversion = from->aversion;
    to->cversion = from->cversion;
    to->sequence = from->sequence;
    to->btime_ns = from->btime_ns;
    to->data_mtime_ns = from->data_mtime_ns;
    return to;
}

static Pact__Check *pack_check(struct arena *arena, const struct op_check *from)
{
    NEW(Pact__Check, check);
    to->at = pack_where(arena, &from->at);
    to->version = from->version;
    to->must_not_exist = from->must_not_exist;
    to->since_zxid = from->since_zxid;
    to->unchanged = pack_bytes(from->unchanged);
    to->expect_id = from->expect_id;
    return to;
}

static Pact__CreateSession *pack_create_session(struct arena *arena, const struct op_create_session *from)
{
    NEW(Pact__CreateSession, create_session);
    to->nonce = pack_fixed(from->nonce, sizeof from->nonce);
    to->secret_hash = pack_fixed(from->secret_hash, sizeof from->secret_hash);
    to->timeout_ms = from->timeout_ms;
    to->host = pack_bytes(from->host);
    to->pid = from->pid;
    to->ids = pack_bytes(from->ids);
    to->principal = from->principal;
    to->host_id = from->host_id;
    to->least_id = from->least_id;
    return to;
}

static Pact__TakeSession *pack_take_session(struct arena *arena, const struct op_take_session *from)
{
    NEW(Pact__TakeSession, take_session);
    to->session = from->session;
    to->timeout_ms = from->timeout_ms;
    to->ids = pack_bytes(from->ids);
    to->taker = from->taker;
    to->principal = from->principal;
    return to;
}

static Pact__CloseSession *pack_close_session(struct arena *arena, const struct op_close_session *from)
{
    NEW(Pact__CloseSession, close_session);
    to->session = from->session;
    to->reason = from->reason;
    return to;
}

static Pact__SetMember *pack_set_member(struct arena *arena, const struct op_set_member *from)
{
    NEW(Pact__SetMember, set_member);
    to->id = from->id;
    to->incarnation = pack_fixed(from->incarnation, sizeof from->incarnation);
    return to;
}

static Pact__SetLimits *pack_set_limits(struct arena *arena, const struct op_set_limits *from)
{
    NEW(Pact__SetLimits, set_limits);
    to->mask = from->mask;
    to->tree_bytes = from->tree_bytes;
    to->tree_default_bytes = from->tree_default_bytes;
    to->file_bytes = from->file_bytes;
    return to;
}

static Pact__Draft *pack_draft(struct arena *arena, const struct op_draft *from)
{
    NEW(Pact__Draft, draft);
    to->size = from->size;
    to->offset = from->offset;
    to->data = pack_bytes(from->data);
    return to;
}

static Pact__KnownResult *pack_known_result(struct arena *arena, const struct op_result *from)
{
    NEW(Pact__KnownResult, known_result);
    to->code = from->code;
    to->failed = from->failed;
    to->id = from->id;
    to->draft_size = from->draft_size;
    return to;
}

static Pact__Credential *pack_credential(struct arena *arena, const struct op_credential *from)
{
    NEW(Pact__Credential, credential);
    to->action = from->action;
    to->id = from->id;
    to->name = pack_bytes(from->name);
    to->key = pack_bytes(from->key);
    to->seal = pack_bytes(from->seal);
    to->once = from->once;
    to->lifetime_ms = from->lifetime_ms;
    to->exact_name = from->exact_name;
    to->under = from->under;
    to->host_name = from->host_name;
    to->machine = from->machine;
    to->copied_from = from->copied_from;
    to->has_only_own_key = from->has_only_own_key;
    to->replica = from->replica;
    to->session = from->session;
    to->address = pack_bytes(from->address);
    to->release = pack_bytes(from->release);
    return to;
}

static Pact__SetMembers *pack_set_members(struct arena *arena, const struct op_set_members *from)
{
    NEW(Pact__SetMembers, set_members);
    to->change = from->change;
    to->id = from->id;
    to->place = pack_bytes(from->place);
    to->observes = from->observes;
    to->code = from->code;
    to->list = pack_bytes(from->list);
    return to;
}

static Pact__Lock *pack_lock(struct arena *arena, const struct op_lock *from)
{
    NEW(Pact__Lock, lock);
    to->id = from->id;
    to->space = from->space;
    to->exclusive = from->exclusive;
    to->wait = from->wait;
    to->nested = from->nested;
    to->owner = from->owner;
    to->handle = from->handle;
    to->start = from->start;
    to->end = from->end;
    to->pid = from->pid;
    to->command = pack_bytes(from->command);
    return to;
}

static Pact__Unlock *pack_unlock(struct arena *arena, const struct op_unlock *from)
{
    NEW(Pact__Unlock, unlock);
    to->id = from->id;
    to->scope = from->scope;
    to->space = from->space;
    to->owner = from->owner;
    to->handle = from->handle;
    to->start = from->start;
    to->end = from->end;
    to->lock = from->lock;
    return to;
}

static Pact__Grant *pack_grant(struct arena *arena, const struct op_grant *from)
{
    NEW(Pact__Grant, grant);
    to->name = pack_bytes(from->name);
    to->at = pack_where(arena, &from->at);
    to->write = from->write;
    to->fixed = from->fixed;
    to->uid = from->uid;
    to->gid = from->gid;
    to->key = pack_bytes(from->key);
    return to;
}

static Pact__Revoke *pack_revoke(struct arena *arena, const struct op_revoke *from)
{
    NEW(Pact__Revoke, revoke);
    to->name = pack_bytes(from->name);
    to->at = from->at.id == 0 ? NULL : pack_where(arena, &from->at);
    return to;
}

static Pact__Rekey *pack_rekey(struct arena *arena, const struct op_rekey *from)
{
    NEW(Pact__Rekey, rekey);
    to->ended_under = from->ended_under[0];
    to->ended_under_older = from->ended_under[1];
    to->name = pack_bytes(from->name);
    to->key = pack_bytes(from->key);
    return to;
}

static Pact__AddId *pack_add_id(struct arena *arena, const struct op_add_id *from)
{
    NEW(Pact__AddId, add_id);
    to->ids = pack_bytes(from->ids);
    to->principal = from->principal;
    return to;
}

static Pact__Noop *pack_noop(struct arena *arena)
{
    NEW(Pact__Noop, noop);
    return to;
}

static void pack_op_case(struct arena *arena, const struct request *from, Pact__Op *to)
{
    switch (from->kind) {
    case OP_CREATE:
        to->create = pack_create(arena, &from->create);
        break;
    case OP_DELETE:
        to->delete_ = pack_delete(arena, &from->delete);
        break;
    case OP_WRITE:
        to->write = pack_write(arena, &from->write);
        break;
    case OP_SET_ATTR:
        to->set_attr = pack_set_attr(arena, &from->set_attr);
        break;
    case OP_RENAME:
        to->rename = pack_rename(arena, &from->rename);
        break;
    case OP_SET_XATTR:
    case OP_REMOVE_XATTR: /* the two share a type and a place */
        to->set_xattr = pack_xattr(arena, &from->xattr);
        break;
    case OP_SET_POLICY:
        to->set_policy = pack_set_policy(arena, &from->set_policy);
        break;
    case OP_SET_QUOTA:
        to->set_quota = pack_set_quota(arena, &from->set_quota);
        break;
    case OP_LINK:
        to->link = pack_link(arena, &from->link);
        break;
    case OP_SET_ACL:
        to->set_acl = pack_set_acl(arena, &from->set_acl);
        break;
    case OP_RESTORE:
        to->restore = pack_restore(arena, &from->restore);
        break;
    default:
        assert(from->kind == OP_CHECK); /* form_check_request has seen to it */
        to->check = pack_check(arena, &from->check);
    }
}

static Pact__Op *pack_op(struct arena *arena, const struct request *from)
{
    NEW(Pact__Op, op);
    pack_op_case(arena, from, to);
    to->op_case = (Pact__Op__OpCase)from->kind; /* numbered alike */
    return to;
}

static Pact__Multi *pack_multi(struct arena *arena, const struct op_multi *from)
{
    NEW(Pact__Multi, multi);
    to->ops = arena_alloc(arena, from->count * sizeof(Pact__Op *));
    for (size_t i = 0; i < from->count && !arena->full; i++)
        to->ops[i] = pack_op(arena, &from->ops[i]);
    to->n_ops = from->count;
    return to;
}

/* Each of the next two packs one group of requests and returns the case of the oneof, or NOT_SET for another request.
 */
static Pact__Request__RequestCase pack_session_case(struct arena *arena, const struct request *from, Pact__Request *to)
{
    switch (from->kind) {
    case OP_NOOP:
        to->noop = pack_noop(arena);
        return PACT__REQUEST__REQUEST_NOOP;
    case OP_CREATE_SESSION:
        to->create_session = pack_create_session(arena, &from->create_session);
        return PACT__REQUEST__REQUEST_CREATE_SESSION;
    case OP_CLOSE_SESSION:
        to->close_session = pack_close_session(arena, &from->close_session);
        return PACT__REQUEST__REQUEST_CLOSE_SESSION;
    case OP_TAKE_SESSION:
        to->take_session = pack_take_session(arena, &from->take_session);
        return PACT__REQUEST__REQUEST_TAKE_SESSION;
    case OP_ADD_ID:
        if (from->add_id.principal == 0) {
            to->add_id = pack_bytes(from->add_id.ids);
            return PACT__REQUEST__REQUEST_ADD_ID;
        }
        to->add_id_as = pack_add_id(arena, &from->add_id);
        return PACT__REQUEST__REQUEST_ADD_ID_AS;
    case OP_DRAFT:
        to->draft = pack_draft(arena, &from->draft);
        return PACT__REQUEST__REQUEST_DRAFT;
    case OP_RESULT:
        to->result = pack_known_result(arena, &from->result);
        return PACT__REQUEST__REQUEST_RESULT;
    case OP_LOCK:
        to->lock = pack_lock(arena, &from->lock);
        return PACT__REQUEST__REQUEST_LOCK;
    case OP_UNLOCK:
        to->unlock = pack_unlock(arena, &from->unlock);
        return PACT__REQUEST__REQUEST_UNLOCK;
    default:
        return PACT__REQUEST__REQUEST__NOT_SET;
    }
}

static Pact__Request__RequestCase pack_ensemble_case(struct arena *arena, const struct request *from, Pact__Request *to)
{
    switch (from->kind) {
    case OP_SET_STATE_VERSION:
        to->set_state_version = from->state_version;
        return PACT__REQUEST__REQUEST_SET_STATE_VERSION;
    case OP_SET_CLUSTER:
        to->set_cluster = pack_fixed(from->set_cluster.id, sizeof from->set_cluster.id);
        return PACT__REQUEST__REQUEST_SET_CLUSTER;
    case OP_SET_MEMBER:
        to->set_member = pack_set_member(arena, &from->set_member);
        return PACT__REQUEST__REQUEST_SET_MEMBER;
    case OP_SET_MEMBERS:
        to->set_members = pack_set_members(arena, &from->set_members);
        return PACT__REQUEST__REQUEST_SET_MEMBERS;
    case OP_SET_LIMITS:
        to->set_limits = pack_set_limits(arena, &from->set_limits);
        return PACT__REQUEST__REQUEST_SET_LIMITS;
    case OP_GRANT:
        to->grant = pack_grant(arena, &from->grant);
        return PACT__REQUEST__REQUEST_GRANT;
    case OP_REVOKE:
        to->revoke = pack_revoke(arena, &from->revoke);
        return PACT__REQUEST__REQUEST_REVOKE;
    case OP_REKEY:
        to->rekey = pack_rekey(arena, &from->rekey);
        return PACT__REQUEST__REQUEST_REKEY;
    case OP_CREDENTIAL:
        to->credential = pack_credential(arena, &from->credential);
        return PACT__REQUEST__REQUEST_CREDENTIAL;
    default:
        return PACT__REQUEST__REQUEST__NOT_SET;
    }
}

Pact__Request *pack_request(struct arena *arena, const struct request *from)
{
    NEW(Pact__Request, request);
    to->drafted = from->drafted;
    to->beside_draft = from->beside_draft;
    to->request_case = pack_session_case(arena, from, to);
    if (to->request_case == PACT__REQUEST__REQUEST__NOT_SET)
        to->request_case = pack_ensemble_case(arena, from, to);
    if (to->request_case != PACT__REQUEST__REQUEST__NOT_SET)
        return to;
    if (from->kind == OP_MULTI) {
        to->multi = pack_multi(arena, &from->multi);
        to->request_case = PACT__REQUEST__REQUEST_MULTI;
    } else {
        to->op = pack_op(arena, from);
        to->request_case = PACT__REQUEST__REQUEST_OP;
    }
    return to;
}
