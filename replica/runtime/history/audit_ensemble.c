/* Describes the changes of principals, hosts, invitations, members and limits. */
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/quantity.h"
#include "replica/runtime/history/audit_internal.h"
#include "replica/state/access/access.h"
#include "replica/state/access/credentials.h"
#include "replica/state/apply/apply.h"
#include "replica/state/base/membership.h"

enum { DETAIL_BYTES = LIMIT_ENSEMBLE_BYTES };

/* A grant gives access to the whole subtree, so it concerns the paths below its directory too. */
static bool set_directory(struct audit_page *page, const struct state *state, struct where at,
                          struct audit_change *change)
{
    int code;
    const struct node *node = at.id ? state_find(state, at, &code) : NULL;
    struct audit_name *name = &page->names[0];
    if (!node)
        return audit_page_asks_for_everything(page);
    audit_name_of_node(name, state, node);
    change->path = (struct bytes){name->path.at, name->path.len};
    change->kind = KIND_DIRECTORY;
    return audit_page_matches(page, name->depth, audit_name_common(name, page->path), true);
}

static void describe_grant(const struct op_grant *op, char detail[DETAIL_BYTES])
{
    const char *rights = op->write ? "rw" : "r";
    if (op->fixed)
        snprintf(detail, DETAIL_BYTES, "%s as %" PRIu32 ":%" PRIu32, rights, op->uid, op->gid);
    else
        snprintf(detail, DETAIL_BYTES, "%s", rights);
}

static void describe_member_request(const struct op_set_members *op, char detail[DETAIL_BYTES])
{
    const int len = (int)op->place.len;
    const char *place = len ? op->place.at : "";
    if (op->change == MEMBER_REMOVE)
        snprintf(detail, DETAIL_BYTES, "remove %" PRIu32, op->id);
    else
        snprintf(detail, DETAIL_BYTES, "%s %" PRIu32 "=%.*s%s", op->change == MEMBER_ADD ? "add" : "replace", op->id,
                 len, place, op->observes ? " observer" : "");
}

/* Returns false if the entry only confirms the list. */
static bool describe_member_list(const struct state *state, char detail[DETAIL_BYTES])
{
    struct membership members;
    uint64_t zxid;
    const struct bytes list = state_membership(state, &zxid);
    if (zxid != state_zxid(state) || membership_read(list, &members) != ERR_OK)
        return false;
    size_t len = 0;
    for (size_t i = 0; i < members.count && len < DETAIL_BYTES; i++) {
        const struct listed *member = &members.list[i];
        const char *vote = member->vote == MEMBER_JOINS      ? "/joining"
                           : member->vote == MEMBER_OBSERVES ? "/observer"
                                                             : "";
        len +=
            (size_t)snprintf(detail + len, DETAIL_BYTES - len, "%s%" PRIu32 "=%s:%u:%u%s", i ? "," : "now ", member->id,
                             member->place.host, member->place.peer_port, member->place.client_port, vote);
    }
    return true;
}

/* Returns whether the request changes a principal in a way that the query asks for. */
static bool describe_principal(struct audit_page *page, const struct state *state, const struct entry *entry,
                               struct audit_change *change, char detail[DETAIL_BYTES])
{
    const struct request *request = &entry->request;
    if (request->kind == OP_GRANT) {
        change->event = AUDIT_GRANTED;
        change->subject = request->grant.name;
        describe_grant(&request->grant, detail);
        return set_directory(page, state, request->grant.at, change);
    }
    if (request->kind == OP_REVOKE) {
        change->event = AUDIT_REVOKED;
        change->subject = request->revoke.name;
        return set_directory(page, state, request->revoke.at, change);
    }
    change->event = AUDIT_REKEYED;
    change->subject = request->rekey.name;
    snprintf(detail, DETAIL_BYTES, "%s", request->rekey.key.len ? "new key" : "old key ended");
    return entry->session && audit_page_asks_for_everything(page);
}

static void describe_owner(const struct state *state, const struct credential *credential, char detail[DETAIL_BYTES])
{
    struct principal_info info = {0};
    state_principal(state, credential->principal, &info);
    snprintf(detail, DETAIL_BYTES, "for %s%s%s", info.name, credential->has_seal ? ", as a member" : "",
             credential->once ? ", once" : "");
}

enum { ID_TEXT_BYTES = 17 };

/* Returns whether the request changes who can connect. An invitation's id is written to `id`. */
static bool describe_credential(const struct state *state, const struct op_credential *op, struct audit_change *change,
                                char id[ID_TEXT_BYTES], char detail[DETAIL_BYTES])
{
    static const enum audit_event events[CREDENTIAL_LAST + 1] = {
        [CREDENTIAL_INVITE] = AUDIT_INVITED,           [CREDENTIAL_WITHDRAW] = AUDIT_WITHDRAWN,
        [CREDENTIAL_ADD_HOST] = AUDIT_JOINED,          [CREDENTIAL_REVOKE] = AUDIT_HOST_REVOKED,
        [CREDENTIAL_RETIRE_SHARED] = AUDIT_REKEYED,    [CREDENTIAL_RENEW] = AUDIT_REKEYED,
        [CREDENTIAL_PRUNE] = AUDIT_HOST_REVOKED,       [CREDENTIAL_RETIRE_OLD] = AUDIT_REKEYED,
        [CREDENTIAL_END_SESSION] = AUDIT_SESSION_ENDED};
    const struct credential *added =
        op->action == CREDENTIAL_RENEW || op->action == CREDENTIAL_INVITE || op->action == CREDENTIAL_ADD_HOST
            ? state_credential_of_key(state, principal_key_name(op->key.at))
            : NULL;
    change->event = events[op->action];
    change->subject = added ? bytes_of_text(added->name) : op->name;
    if (added)
        describe_owner(state, added, detail);
    if (op->action == CREDENTIAL_RETIRE_SHARED || op->action == CREDENTIAL_RETIRE_OLD)
        snprintf(detail, DETAIL_BYTES, "shared key retired");
    if (op->action == CREDENTIAL_INVITE || op->action == CREDENTIAL_WITHDRAW) {
        snprintf(id, ID_TEXT_BYTES, "%" PRIx64, added ? added->id : op->id);
        change->subject = bytes_of_text(id);
    }
    struct session_info ended;
    if (op->action == CREDENTIAL_END_SESSION && state_session(state, op->session, &ended)) {
        snprintf(id, ID_TEXT_BYTES, "%" PRIx64, ended.id);
        snprintf(detail, DETAIL_BYTES, "of pid %u on %.64s", ended.pid, ended.host);
        change->subject = bytes_of_text(id);
    }
    return change->event != 0;
}

static void append_limit(const char *name, uint64_t bytes, char detail[DETAIL_BYTES])
{
    char size[SIZE_TEXT_BYTES];
    const size_t len = strlen(detail);
    snprintf(detail + len, DETAIL_BYTES - len, "%s%s=%s", len ? ", " : "", name,
             bytes ? size_text(bytes, size) : "default");
}

/* Returns whether the request changes the members or an operator's limit. */
static bool describe_ensemble(const struct state *state, const struct entry *entry, struct audit_change *change,
                              char detail[DETAIL_BYTES])
{
    const struct request *request = &entry->request;
    if (request->kind == OP_SET_LIMITS) {
        const struct op_set_limits *op = &request->set_limits;
        change->event = AUDIT_LIMITS;
        if (op->mask & LIMITS_TREE)
            append_limit("tree", op->tree_bytes, detail);
        if (op->mask & LIMITS_FILE)
            append_limit("file", op->file_bytes, detail);
        return *detail != '\0';
    }
    change->event = AUDIT_MEMBERS;
    if (!entry->session)
        return describe_member_list(state, detail);
    describe_member_request(&request->set_members, detail);
    return true;
}

void audit_add_ensemble_change(struct audit_page *page, const struct state *state, const struct entry *entry)
{
    const enum op_kind kind = entry->request.kind;
    const bool of_principal =
        (kind == OP_GRANT || kind == OP_REVOKE || kind == OP_REKEY) && page->reach != REACH_GRANTS;
    const bool of_ensemble = (kind == OP_SET_MEMBERS || kind == OP_SET_LIMITS || kind == OP_CREDENTIAL) &&
                             page->reach == REACH_FULL && audit_page_asks_for_everything(page);
    if (!of_principal && !of_ensemble)
        return;
    char detail[DETAIL_BYTES] = "", id[ID_TEXT_BYTES];
    struct audit_item item = {.change = audit_origin_change(&page->origin, state, entry)};
    if (!(of_principal            ? describe_principal(page, state, entry, &item.change, detail)
          : kind == OP_CREDENTIAL ? describe_credential(state, &entry->request.credential, &item.change, id, detail)
                                  : describe_ensemble(state, entry, &item.change, detail)))
        return;
    item.change.detail = bytes_of_text(detail);
    encode_audit_item(&item, &page->items);
}
