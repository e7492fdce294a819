#include "tests/support/sample.h"

#include <inttypes.h>

/* One field: its name and value. */
#define PRINT(field)       fprintf(to, " " #field "=%" PRIu64, (uint64_t)from->field)
#define PRINT_BYTES(field) print_bytes(to, #field, from->field.at, from->field.len)
#define PRINT_FIXED(field) print_bytes(to, #field, from->field, sizeof from->field)

static void print_bytes(FILE *to, const char *name, const void *at, size_t len)
{
    fprintf(to, " %s=%zu:", name, len);
    if (len > 0)
        fwrite(at, 1, len, to);
}

static void print_where(FILE *to, const char *name, const struct where *from)
{
    fprintf(to, " %s", name);
    PRINT(id);
    PRINT_BYTES(path);
}

static void print_lifetime(FILE *to, const struct lifetime *from)
{
    PRINT(sequential);
    PRINT(sequence_at);
    PRINT(ephemeral);
    PRINT(container);
    PRINT(ttl_ms);
}

static void print_create(FILE *to, const struct op_create *from)
{
    print_where(to, "at", &from->at);
    PRINT(kind);
    PRINT(mode);
    PRINT(uid);
    PRINT(gid);
    print_lifetime(to, &from->lifetime);
    PRINT(unborn);
    PRINT(open_existing);
    PRINT_BYTES(data);
    PRINT(any_kind);
    PRINT(no_data);
    PRINT(backup_id);
    PRINT(for_lock);
    PRINT_BYTES(long_name);
    PRINT_BYTES(acl);
}

static void print_restore(FILE *to, const struct op_restore *from)
{
    print_create(to, &from->create);
    PRINT(replace);
    PRINT(version);
    PRINT(aversion);
    PRINT(cversion);
    PRINT(sequence);
    PRINT(btime_ns);
    PRINT(data_mtime_ns);
}

static void print_set_acl(FILE *to, const struct op_set_acl *from)
{
    print_where(to, "at", &from->at);
    PRINT(aversion);
    PRINT_BYTES(acl);
    PRINT(others);
}

static void print_delete(FILE *to, const struct op_delete *from)
{
    print_where(to, "at", &from->at);
    PRINT(type);
    PRINT(version);
    PRINT(expect_id);
    PRINT(expect_zxid);
}

static void print_write(FILE *to, const struct op_write *write)
{
    print_where(to, "at", &write->at);
    fprintf(to, " version=%" PRId64 " end=%d", write->version, (int)write->end);
    fprintf(to, " mtime_ns=%" PRId64 " ctime_ns=%" PRId64, write->mtime_ns, write->ctime_ns);
    fprintf(to, " base=%" PRIu64 "@%" PRIu64, write->base.id, write->base.mzxid);
    for (size_t i = 0; i < write->count; i++) {
        const struct edit *from = &write->edits[i];
        PRINT(kind);
        PRINT(offset);
        PRINT_BYTES(data);
    }
}

static void print_set_attr(FILE *to, const struct op_set_attr *from)
{
    print_where(to, "at", &from->at);
    PRINT(aversion);
    PRINT(mask);
    PRINT(mode);
    PRINT(uid);
    PRINT(gid);
    PRINT(atime_ns);
    PRINT(mtime_ns);
    PRINT(ctime_ns);
}

static void print_rename(FILE *to, const struct op_rename *from)
{
    print_where(to, "from", &from->from);
    print_where(to, "to", &from->to);
    PRINT(flag);
    print_lifetime(to, &from->lifetime);
    PRINT(expect_from_id);
    PRINT(backup_id);
    PRINT(user.root);
    PRINT(user.uid);
    PRINT(user.gid);
    PRINT_BYTES(user.groups);
}

static void print_xattr(FILE *to, const struct op_xattr *from)
{
    print_where(to, "at", &from->at);
    PRINT_BYTES(name);
    PRINT_BYTES(value);
    PRINT(flag);
}

static void print_create_session(FILE *to, const struct op_create_session *from)
{
    PRINT_FIXED(nonce);
    PRINT_FIXED(secret_hash);
    PRINT(timeout_ms);
    PRINT_BYTES(host);
    PRINT(pid);
    PRINT_BYTES(ids);
    PRINT(principal);
    PRINT(host_id);
    PRINT(least_id);
}

static void print_grant(FILE *to, const struct op_grant *from)
{
    PRINT_BYTES(name);
    print_where(to, "at", &from->at);
    PRINT(write);
    PRINT(fixed);
    PRINT(uid);
    PRINT(gid);
    PRINT_BYTES(key);
}

static void print_lock(FILE *to, const struct op_lock *from)
{
    PRINT(id);
    PRINT(space);
    PRINT(exclusive);
    PRINT(wait);
    PRINT(nested);
    PRINT(owner);
    PRINT(handle);
    PRINT(start);
    PRINT(end);
    PRINT(pid);
    PRINT_BYTES(command);
}

static void print_unlock(FILE *to, const struct op_unlock *from)
{
    PRINT(id);
    PRINT(scope);
    PRINT(space);
    PRINT(owner);
    PRINT(handle);
    PRINT(start);
    PRINT(end);
    PRINT(lock);
}

static void print_credential(FILE *to, const struct op_credential *from)
{
    PRINT(under);
    PRINT(host_name);
    PRINT(machine);
    PRINT(copied_from);
    PRINT(has_only_own_key);
    PRINT(action);
    PRINT(id);
    PRINT_BYTES(name);
    PRINT_BYTES(key);
    PRINT_BYTES(seal);
    PRINT(once);
    PRINT(lifetime_ms);
    PRINT(exact_name);
    PRINT(replica);
    PRINT(session);
    PRINT_BYTES(address);
    PRINT_BYTES(release);
}

static void print_access_request(FILE *to, const struct request *from)
{
    switch (from->kind) {
    case OP_GRANT:
        print_grant(to, &from->grant);
        break;
    case OP_REVOKE:
        PRINT_BYTES(revoke.name);
        print_where(to, "at", &from->revoke.at);
        break;
    case OP_REKEY:
        PRINT_BYTES(rekey.name);
        PRINT_BYTES(rekey.key);
        PRINT(rekey.ended_under[0]);
        PRINT(rekey.ended_under[1]);
        break;
    case OP_CREDENTIAL:
        print_credential(to, &from->credential);
        break;
    default:
        break;
    }
}

static void print_other_request(FILE *to, const struct request *from)
{
    switch (from->kind) {
    case OP_CREATE_SESSION:
        print_create_session(to, &from->create_session);
        break;
    case OP_CLOSE_SESSION:
        PRINT(close_session.session);
        PRINT(close_session.reason);
        break;
    case OP_SET_STATE_VERSION:
        PRINT(state_version);
        break;
    case OP_SET_CLUSTER:
        PRINT_FIXED(set_cluster.id);
        break;
    case OP_SET_MEMBER:
        PRINT(set_member.id);
        PRINT_FIXED(set_member.incarnation);
        break;
    case OP_SET_LIMITS:
        PRINT(set_limits.mask);
        PRINT(set_limits.tree_bytes);
        PRINT(set_limits.tree_default_bytes);
        PRINT(set_limits.file_bytes);
        break;
    case OP_RESULT:
        PRINT(result.code);
        PRINT(result.failed);
        PRINT(result.id);
        PRINT(result.draft_size);
        break;
    case OP_DRAFT:
        PRINT(draft.size);
        PRINT(draft.offset);
        PRINT_BYTES(draft.data);
        break;
    case OP_SET_MEMBERS:
        PRINT(set_members.change);
        PRINT(set_members.id);
        PRINT_BYTES(set_members.place);
        PRINT(set_members.observes);
        PRINT(set_members.code);
        PRINT_BYTES(set_members.list);
        break;
    case OP_LOCK:
        print_lock(to, &from->lock);
        break;
    case OP_UNLOCK:
        print_unlock(to, &from->unlock);
        break;
    case OP_TAKE_SESSION:
        PRINT(take_session.session);
        PRINT(take_session.timeout_ms);
        PRINT_BYTES(take_session.ids);
        PRINT(take_session.taker);
        PRINT(take_session.principal);
        break;
    case OP_ADD_ID:
        PRINT_BYTES(add_id.ids);
        break;
    default:
        print_access_request(to, from);
    }
}

void sample_print_request(FILE *to, const struct request *from)
{
    fprintf(to, "\nrequest");
    PRINT(kind);
    switch (from->kind) {
    case OP_CREATE:
        print_create(to, &from->create);
        break;
    case OP_DELETE:
        print_delete(to, &from->delete);
        break;
    case OP_WRITE:
        print_write(to, &from->write);
        break;
    case OP_SET_ATTR:
        print_set_attr(to, &from->set_attr);
        break;
    case OP_RENAME:
        print_rename(to, &from->rename);
        break;
    case OP_SET_XATTR:
    case OP_REMOVE_XATTR:
        print_xattr(to, &from->xattr);
        break;
    case OP_SET_POLICY:
        print_where(to, "at", &from->set_policy.at);
        PRINT_BYTES(set_policy.policy);
        break;
    case OP_SET_QUOTA:
        print_where(to, "at", &from->set_quota.at);
        PRINT(set_quota.max_bytes);
        PRINT(set_quota.max_nodes);
        break;
    case OP_CHECK:
        print_where(to, "at", &from->check.at);
        PRINT(check.version);
        PRINT(check.must_not_exist);
        PRINT(check.expect_id);
        break;
    case OP_SET_ACL:
        print_set_acl(to, &from->set_acl);
        break;
    case OP_RESTORE:
        print_restore(to, &from->restore);
        break;
    case OP_LINK:
        print_where(to, "of", &from->link.of);
        print_where(to, "at", &from->link.at);
        break;
    case OP_MULTI:
        for (size_t i = 0; i < from->multi.count; i++)
            sample_print_request(to, &from->multi.ops[i]);
        break;
    default:
        print_other_request(to, from);
    }
}

static void print_attach(FILE *to, const struct message_attach *from)
{
    PRINT(view);
    PRINT(knows_withheld);
    PRINT(knows_principal);
    PRINT_BYTES(release);
    PRINT(bodies_from);
    PRINT(begins_thin);
    PRINT(is_command);
    PRINT(knows_content);
    PRINT(reads);
    PRINT(state_version_min);
    PRINT(state_version_max);
    PRINT_FIXED(cluster);
    PRINT(applied);
    PRINT(seen);
    PRINT(stamp_ns);
    PRINT(observer);
    PRINT(session);
    PRINT_FIXED(nonce);
    PRINT_FIXED(secret);
    PRINT(timeout_ms);
    PRINT_BYTES(host);
    PRINT(pid);
    PRINT(past_zxid);
    PRINT(past_ns);
}

static void print_attached(FILE *to, const struct message_attached *from)
{
    PRINT(view);
    PRINT(reads);
    PRINT_FIXED(cluster);
    PRINT(session);
    PRINT(timeout_ms);
    PRINT(commit);
    PRINT(snapshot);
    PRINT(replica);
    PRINT(leader);
    PRINT(judged);
    PRINT(knows_content);
}

static void print_status(FILE *to, const struct message_status *from)
{
    PRINT(replica);
    PRINT(leader);
    PRINT(epoch);
    PRINT_FIXED(cluster);
    PRINT(zxid);
    PRINT(digest);
    PRINT(nodes);
    PRINT(data_bytes);
    PRINT(sessions);
    PRINT(mounts);
    PRINT(state_version);
    PRINT(log_bytes);
    PRINT(snapshot_zxid);
    PRINT(uptime_ms);
    PRINT_BYTES(version);
    PRINT_BYTES(notice);
    PRINT(members_zxid);
    PRINT(queries);
    PRINT(tree_bytes);
    PRINT(tree_limit_bytes);
    PRINT(file_limit_bytes);
    PRINT(tree_default_bytes);
    PRINT(tree_limit_is_set);
    PRINT(min_protocol);
    for (size_t i = 0; i < from->member_count; i++) {
        PRINT(members[i].id);
        PRINT_BYTES(members[i].role);
        PRINT_BYTES(members[i].address);
        PRINT(members[i].zxid);
        PRINT(members[i].lag);
        PRINT(members[i].reachable);
        PRINT(members[i].without_vote);
        PRINT(members[i].state_version_max);
        PRINT(members[i].tree_room_bytes);
        PRINT(members[i].slow);
        PRINT(members[i].delay_ms);
        for (size_t k = 0; k < sizeof from->members[i].cut_links.bits; k++)
            PRINT(members[i].cut_links.bits[k]);
    }
}

static void print_query(FILE *to, const struct message_query *from)
{
    PRINT(id);
    PRINT(seen);
    PRINT(query.kind);
    PRINT(query.at.id);
    PRINT_BYTES(query.at.path);
    PRINT(query.depth);
    PRINT(query.detail);
}

static void print_hold(FILE *to, const struct message_subscribe *from)
{
    PRINT(held_zxid);
    for (size_t i = 0; i < from->held_count; i++)
        PRINT(held[i]);
    for (size_t i = 0; i < from->count; i++) {
        PRINT(list[i].kind);
        PRINT(list[i].id);
        PRINT_BYTES(list[i].path);
        PRINT(list[i].number);
    }
}

void sample_print_message(FILE *to, const struct message *from)
{
    fprintf(to, "message");
    PRINT(kind);
    switch (from->kind) {
    case MESSAGE_ATTACH:
        print_attach(to, &from->attach);
        break;
    case MESSAGE_ATTACHED:
        print_attached(to, &from->attached);
        break;
    case MESSAGE_REFUSED:
        PRINT(refused.code);
        PRINT_BYTES(refused.text);
        PRINT(refused.has_new_key);
        break;
    case MESSAGE_SNAPSHOT_BEGIN:
        PRINT(snapshot_begin.zxid);
        PRINT(snapshot_begin.nodes);
        break;
    case MESSAGE_SUBSCRIBE:
        print_hold(to, &from->subscribe);
        break;
    case MESSAGE_UNSUBSCRIBE:
        for (size_t i = 0; i < from->unsubscribe.count; i++)
            PRINT(unsubscribe.ids[i]);
        PRINT(unsubscribe.content_at);
        break;
    case MESSAGE_RECORDS:
    case MESSAGE_SNAPSHOT_CHUNK:
        PRINT_BYTES(chunk);
        break;
    case MESSAGE_SUBMIT:
        PRINT(submit.number);
        PRINT(submit.awaited);
        PRINT_BYTES(submit.request);
        break;
    case MESSAGE_HEARTBEAT:
    case MESSAGE_HEARTBEAT_ACK:
        PRINT(heartbeat.sent_ms);
        PRINT(heartbeat.applied);
        PRINT(heartbeat.refusing);
        PRINT(heartbeat.commit);
        PRINT(heartbeat.lags);
        break;
    case MESSAGE_SYNC:
    case MESSAGE_SYNCED:
        PRINT(sync.id);
        PRINT(sync.zxid);
        break;
    case MESSAGE_STATUS_REPLY:
        print_status(to, &from->status);
        break;
    case MESSAGE_QUERY:
        print_query(to, &from->query);
        break;
    case MESSAGE_ANSWER:
        PRINT(answer.id);
        PRINT(answer.code);
        PRINT(answer.zxid);
        PRINT(answer.last);
        PRINT_BYTES(answer.records);
        break;
    default: /* no fields */
        break;
    }
}
