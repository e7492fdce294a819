/* Encodes and decodes requests and entries. form_check_request checks the values. */
#include "proto/codec_mapping.h"

#include <assert.h>

static void map_lifetime(struct mapping *mapping, struct lifetime *ours, Pact__Lifetime *wire)
{
    MAP(sequential);
    MAP(sequence_at);
    MAP(ephemeral);
    MAP(container);
    MAP(ttl_ms);
}

/* A persistent znode's lifetime is left out. */
static void map_optional_lifetime(struct mapping *mapping, struct lifetime *ours, Pact__Lifetime **wire)
{
    const bool is_set =
        ours->sequential || ours->ephemeral || ours->container || ours->ttl_ms != 0 || ours->sequence_at != 0;
    if (is_present(mapping, is_set, *wire))
        MAP_INNER(ours, *wire, lifetime);
}

static void map_create(struct mapping *mapping, struct op_create *ours, Pact__Create *wire)
{
    MAP_MESSAGE(at, where);
    MAP(kind);
    MAP(mode);
    MAP(uid);
    MAP(gid);
    map_optional_lifetime(mapping, &ours->lifetime, &wire->lifetime);
    MAP(unborn);
    MAP(open_existing);
    MAP(data);
    MAP(any_kind);
    MAP(no_data);
    MAP(backup_id);
    MAP(for_lock);
    MAP(long_name);
    MAP(acl);
}

static void map_delete(struct mapping *mapping, struct op_delete *ours, Pact__Delete *wire)
{
    MAP_MESSAGE(at, where);
    MAP(type);
    MAP(version);
    MAP(expect_id);
    MAP(expect_zxid);
}

static void map_edit(struct mapping *mapping, struct edit *ours, Pact__Edit *wire)
{
    MAP(kind);
    MAP(offset);
    MAP(data);
}

static void map_write(struct mapping *mapping, struct op_write *ours, Pact__Write *wire)
{
    MAP_MESSAGE_LIST(edits, count, struct edit, edit);
    MAP_MESSAGE(at, where);
    MAP(version);
    MAP(end);
    MAP(mtime_ns);
    MAP(ctime_ns);
    MAP_AS(base.id, base_id);
    MAP_AS(base.mzxid, base_zxid);
}

static void map_set_attr(struct mapping *mapping, struct op_set_attr *ours, Pact__SetAttr *wire)
{
    MAP_MESSAGE(at, where);
    MAP(aversion);
    MAP(mask);
    MAP(mode);
    MAP(uid);
    MAP(gid);
    MAP(atime_ns);
    MAP(mtime_ns);
    MAP(ctime_ns);
}

static void map_rename(struct mapping *mapping, struct op_rename *ours, Pact__Rename *wire)
{
    MAP_MESSAGE(from, where);
    MAP_MESSAGE(to, where);
    MAP(flag);
    map_optional_lifetime(mapping, &ours->lifetime, &wire->lifetime);
    MAP(expect_from_id);
    MAP(backup_id);
    MAP_AS(user.root, user_root);
    MAP_AS(user.uid, user_uid);
    MAP_AS(user.gid, user_gid);
    MAP_AS(user.groups, user_groups);
}

static void map_xattr(struct mapping *mapping, struct op_xattr *ours, Pact__Xattr *wire)
{
    MAP_MESSAGE(at, where);
    MAP(name);
    MAP(value);
    MAP(flag);
}

static void map_set_policy(struct mapping *mapping, struct op_set_policy *ours, Pact__SetPolicy *wire)
{
    MAP_MESSAGE(at, where);
    MAP(policy);
}

static void map_set_quota(struct mapping *mapping, struct op_set_quota *ours, Pact__SetQuota *wire)
{
    MAP_MESSAGE(at, where);
    MAP(max_bytes);
    MAP(max_nodes);
}

static void map_link(struct mapping *mapping, struct op_link *ours, Pact__Link *wire)
{
    MAP_MESSAGE(of, where);
    MAP_MESSAGE(at, where);
}

static void map_set_acl(struct mapping *mapping, struct op_set_acl *ours, Pact__SetAcl *wire)
{
    MAP_MESSAGE(at, where);
    MAP(aversion);
    MAP(acl);
    MAP(others);
}

static void map_restore(struct mapping *mapping, struct op_restore *ours, Pact__Restore *wire)
{
    MAP_MESSAGE(create, create);
    MAP(replace);
    MAP(version);
    MAP(aversion);
    MAP(cversion);
    MAP(sequence);
    MAP(btime_ns);
    MAP(data_mtime_ns);
}

static void map_check(struct mapping *mapping, struct op_check *ours, Pact__Check *wire)
{
    MAP_MESSAGE(at, where);
    MAP(version);
    MAP(must_not_exist);
    MAP(since_zxid);
    MAP(unchanged);
    MAP(expect_id);
}

static void map_create_session(struct mapping *mapping, struct op_create_session *ours, Pact__CreateSession *wire)
{
    MAP_FIXED(nonce);
    MAP_FIXED(secret_hash);
    MAP(timeout_ms);
    MAP(host);
    MAP(pid);
    MAP(ids);
    MAP(principal);
    MAP(host_id);
    MAP(least_id);
}

static void map_take_session(struct mapping *mapping, struct op_take_session *ours, Pact__TakeSession *wire)
{
    MAP(session);
    MAP(timeout_ms);
    MAP(ids);
    MAP(taker);
    MAP(principal);
}

static void map_close_session(struct mapping *mapping, struct op_close_session *ours, Pact__CloseSession *wire)
{
    MAP(session);
    MAP(reason);
}

static void map_set_member(struct mapping *mapping, struct op_set_member *ours, Pact__SetMember *wire)
{
    MAP(id);
    MAP_FIXED(incarnation);
}

static void map_set_limits(struct mapping *mapping, struct op_set_limits *ours, Pact__SetLimits *wire)
{
    MAP(mask);
    MAP(tree_bytes);
    MAP(tree_default_bytes);
    MAP(file_bytes);
}

static void map_draft(struct mapping *mapping, struct op_draft *ours, Pact__Draft *wire)
{
    MAP(size);
    MAP(offset);
    MAP(data);
}

static void map_known_result(struct mapping *mapping, struct op_result *ours, Pact__KnownResult *wire)
{
    MAP(code);
    MAP(failed);
    MAP(id);
    MAP(draft_size);
}

static void map_credential(struct mapping *mapping, struct op_credential *ours, Pact__Credential *wire)
{
    MAP(action);
    MAP(id);
    MAP(name);
    MAP(key);
    MAP(seal);
    MAP(once);
    MAP(lifetime_ms);
    MAP(exact_name);
    MAP(under);
    MAP(host_name);
    MAP(machine);
    MAP(copied_from);
    MAP(has_only_own_key);
    MAP(replica);
    MAP(session);
    MAP(address);
    MAP(release);
}

static void map_set_members(struct mapping *mapping, struct op_set_members *ours, Pact__SetMembers *wire)
{
    MAP(change);
    MAP(id);
    MAP(place);
    MAP(observes);
    MAP(code);
    MAP(list);
}

static void map_lock(struct mapping *mapping, struct op_lock *ours, Pact__Lock *wire)
{
    MAP(id);
    MAP(space);
    MAP(exclusive);
    MAP(wait);
    MAP(nested);
    MAP(owner);
    MAP(handle);
    MAP(start);
    MAP(end);
    MAP(pid);
    MAP(command);
}

static void map_unlock(struct mapping *mapping, struct op_unlock *ours, Pact__Unlock *wire)
{
    MAP(id);
    MAP(scope);
    MAP(space);
    MAP(owner);
    MAP(handle);
    MAP(start);
    MAP(end);
    MAP(lock);
}

static void map_grant(struct mapping *mapping, struct op_grant *ours, Pact__Grant *wire)
{
    MAP(name);
    MAP_MESSAGE(at, where);
    MAP(write);
    MAP(fixed);
    MAP(uid);
    MAP(gid);
    MAP(key);
}

/* Without `at`, the request revokes everything. An id of 0 would be a second encoding of that request. */
static void map_revoke(struct mapping *mapping, struct op_revoke *ours, Pact__Revoke *wire)
{
    MAP(name);
    if (is_present(mapping, ours->at.id != 0, wire->at)) {
        MAP_MESSAGE(at, where);
        require_of_input(mapping, ours->at.id != 0);
    }
}

static void map_rekey(struct mapping *mapping, struct op_rekey *ours, Pact__Rekey *wire)
{
    MAP_AS(ended_under[0], ended_under);
    MAP_AS(ended_under[1], ended_under_older);
    MAP(name);
    MAP(key);
}

static void map_add_id(struct mapping *mapping, struct op_add_id *ours, Pact__AddId *wire)
{
    MAP(ids);
    MAP(principal);
    /* Earlier versions know the request without a principal, but not in this encoding. */
    require_of_input(mapping, ours->principal != 0);
}

static void map_op(struct mapping *mapping, struct request *ours, Pact__Op *wire)
{
    MAP_AS(kind, op_case); /* Both sides number these kinds alike. */
    switch (ours->kind) {
    case OP_CREATE:
        MAP_MESSAGE(create, create);
        break;
    case OP_DELETE:
        MAP_MESSAGE_AS(delete, delete_, delete);
        break;
    case OP_WRITE:
        MAP_MESSAGE(write, write);
        break;
    case OP_SET_ATTR:
        MAP_MESSAGE(set_attr, set_attr);
        break;
    case OP_RENAME:
        MAP_MESSAGE(rename, rename);
        break;
    case OP_SET_XATTR:
    case OP_REMOVE_XATTR:
        MAP_MESSAGE_AS(xattr, set_xattr, xattr); /* The two share a type and a place. */
        break;
    case OP_SET_POLICY:
        MAP_MESSAGE(set_policy, set_policy);
        break;
    case OP_SET_QUOTA:
        MAP_MESSAGE(set_quota, set_quota);
        break;
    case OP_CHECK:
        MAP_MESSAGE(check, check);
        break;
    case OP_LINK:
        MAP_MESSAGE(link, link);
        break;
    case OP_SET_ACL:
        MAP_MESSAGE(set_acl, set_acl);
        break;
    case OP_RESTORE:
        MAP_MESSAGE(restore, restore);
        break;
    default:
        assert(!mapping->packs); /* form_check_request has refused any other kind. */
        mapping_fail(mapping);
    }
}

static void map_multi(struct mapping *mapping, struct op_multi *ours, Pact__Multi *wire)
{
    MAP_MESSAGE_LIST(ops, count, struct request, op);
}

/* Returns whether the side that is being read has this kind or this case. If so, sets the other side to match. */
static inline bool map_kind(const struct mapping *mapping, struct request *ours, Pact__Request *wire, enum op_kind kind,
                            Pact__Request__RequestCase wire_case)
{
    if (mapping->packs ? ours->kind != kind : wire->request_case != wire_case)
        return false;
    if (mapping->packs)
        wire->request_case = wire_case;
    else
        ours->kind = kind;
    return true;
}

#define MAP_KIND(kind, wire_case) map_kind(mapping, ours, wire, kind, wire_case)

/* Maps a request that cannot stand in a multi. Returns false for any other request. */
static bool map_standalone_request(struct mapping *mapping, struct request *ours, Pact__Request *wire)
{
    const bool adds_principal = ours->kind == OP_ADD_ID && ours->add_id.principal != 0; /* false when unpacking */
    if (MAP_KIND(OP_MULTI, PACT__REQUEST__REQUEST_MULTI))
        MAP_MESSAGE(multi, multi);
    else if (MAP_KIND(OP_NOOP, PACT__REQUEST__REQUEST_NOOP))
        CREATE_INNER(wire->noop, noop);
    else if (MAP_KIND(OP_CREATE_SESSION, PACT__REQUEST__REQUEST_CREATE_SESSION))
        MAP_MESSAGE(create_session, create_session);
    else if (MAP_KIND(OP_CLOSE_SESSION, PACT__REQUEST__REQUEST_CLOSE_SESSION))
        MAP_MESSAGE(close_session, close_session);
    else if (MAP_KIND(OP_TAKE_SESSION, PACT__REQUEST__REQUEST_TAKE_SESSION))
        MAP_MESSAGE(take_session, take_session);
    else if (MAP_KIND(OP_DRAFT, PACT__REQUEST__REQUEST_DRAFT))
        MAP_MESSAGE(draft, draft);
    else if (MAP_KIND(OP_RESULT, PACT__REQUEST__REQUEST_RESULT))
        MAP_MESSAGE(result, known_result);
    else if (MAP_KIND(OP_LOCK, PACT__REQUEST__REQUEST_LOCK))
        MAP_MESSAGE(lock, lock);
    else if (MAP_KIND(OP_UNLOCK, PACT__REQUEST__REQUEST_UNLOCK))
        MAP_MESSAGE(unlock, unlock);
    else if (MAP_KIND(OP_SET_STATE_VERSION, PACT__REQUEST__REQUEST_SET_STATE_VERSION))
        MAP_AS(state_version, set_state_version);
    else if (MAP_KIND(OP_SET_CLUSTER, PACT__REQUEST__REQUEST_SET_CLUSTER))
        map_fixed(mapping, ours->set_cluster.id, sizeof ours->set_cluster.id, &wire->set_cluster);
    else if (MAP_KIND(OP_SET_MEMBER, PACT__REQUEST__REQUEST_SET_MEMBER))
        MAP_MESSAGE(set_member, set_member);
    else if (MAP_KIND(OP_SET_MEMBERS, PACT__REQUEST__REQUEST_SET_MEMBERS))
        MAP_MESSAGE(set_members, set_members);
    else if (MAP_KIND(OP_SET_LIMITS, PACT__REQUEST__REQUEST_SET_LIMITS))
        MAP_MESSAGE(set_limits, set_limits);
    else if (MAP_KIND(OP_GRANT, PACT__REQUEST__REQUEST_GRANT))
        MAP_MESSAGE(grant, grant);
    else if (MAP_KIND(OP_REVOKE, PACT__REQUEST__REQUEST_REVOKE))
        MAP_MESSAGE(revoke, revoke);
    else if (MAP_KIND(OP_REKEY, PACT__REQUEST__REQUEST_REKEY))
        MAP_MESSAGE(rekey, rekey);
    else if (MAP_KIND(OP_CREDENTIAL, PACT__REQUEST__REQUEST_CREDENTIAL))
        MAP_MESSAGE(credential, credential);
    else if (!adds_principal && MAP_KIND(OP_ADD_ID, PACT__REQUEST__REQUEST_ADD_ID))
        MAP_AS(add_id.ids, add_id);
    else if (MAP_KIND(OP_ADD_ID, PACT__REQUEST__REQUEST_ADD_ID_AS))
        MAP_MESSAGE_AS(add_id, add_id_as, add_id);
    else
        return false;
    return true;
}

static void map_request(struct mapping *mapping, void *plain, void *packed)
{
    struct request *ours = plain;
    Pact__Request *wire = packed;
    MAP(drafted);
    MAP(beside_draft);
    if (map_standalone_request(mapping, ours, wire))
        return;
    if (mapping->packs)
        wire->request_case = PACT__REQUEST__REQUEST_OP;
    if (wire->request_case == PACT__REQUEST__REQUEST_OP)
        MAP_INNER(ours, wire->op, op);
    else
        mapping_fail(mapping);
}

static const struct format request_format = {.descriptor = &pact__request__descriptor,
                                             .map = map_request,
                                             .limit = LIMIT_REQUEST_BYTES,
                                             .refuses_unknown_fields = true};

int encode_request(const struct request *request, struct buffer *to)
{
    const int err = form_check_request(request);
    return err != ERR_OK ? err : format_encode(&request_format, request, to);
}

int decode_request(struct bytes from, struct arena *arena, struct request *request)
{
    *request = (struct request){0};
    const int err = format_decode(&request_format, from, arena, request);
    return err != ERR_OK ? err : form_check_request(request);
}

/* --- entries --- */

static void map_time_base(struct mapping *mapping, struct time_base *ours, Pact__TimeBase *wire)
{
    MAP(offset_ns);
    MAP(boot);
    MAP(boot_stamp_ns);
}

static void map_entry(struct mapping *mapping, struct entry *ours, Pact__Entry *wire)
{
    MAP(zxid);
    MAP(stamp_ns);
    MAP(session);
    MAP(number);
    MAP(awaited);
    if (!mapping->packs)
        ours->has_base = wire->time_base != NULL;
    if (ours->has_base)
        MAP_MESSAGE_AS(base, time_base, time_base);
    map_optional_author(mapping, &ours->author, &wire->author);
}

/* An entry contains its request in encoded form, so that the leader need not encode the request again. */
struct entry_parts {
    struct entry *entry;
    struct bytes request;
};

static void map_entry_parts(struct mapping *mapping, void *plain, void *packed)
{
    struct entry_parts *ours = plain;
    Pact__Entry *wire = packed;
    map_entry(mapping, ours->entry, wire);
    MAP(request);
}

static const struct format entry_format = {.descriptor = &pact__entry__descriptor,
                                           .map = map_entry_parts,
                                           .limit = LIMIT_ENTRY_BYTES,
                                           .refuses_unknown_fields = true};

int encode_entry(const struct entry *entry, struct bytes request, struct buffer *to)
{
    if (request.len > LIMIT_REQUEST_BYTES)
        return ERR_TOO_BIG;
    return format_encode(&entry_format, &(struct entry_parts){(struct entry *)entry, request}, to);
}

int decode_entry(struct bytes from, struct arena *arena, struct entry *entry)
{
    *entry = (struct entry){0};
    struct entry_parts parts = {.entry = entry};
    const int err = format_decode(&entry_format, from, arena, &parts);
    return err != ERR_OK ? err : decode_request(parts.request, arena, &entry->request);
}
