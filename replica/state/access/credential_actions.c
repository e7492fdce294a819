/*
 * credential_actions.c - the operation that changes hosts and invitations (proto/request_credential.h). The journal
 * cannot undo changes to their table, so each action makes all its checks before it changes anything.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "replica/state/access/access_internal.h"
#include "replica/state/access/credentials.h"
#include "replica/state/access/share.h"
#include "replica/state/internal.h"

enum {
    NS_PER_MS = 1000000,
    NUMBERED_NAMES = 99, /* A name that is taken gets the suffixes -2 to -99, and after those the host's id. */
};

/* --- what the actions share --- */

static const struct session_info *sender(const struct apply *apply)
{
    return &session_find(apply->state, apply->entry->session)->info;
}

static bool has_full_access(const struct apply *apply)
{
    return apply->actor.limits == NULL;
}

/* No host may have the permissions of replica.key, because those cannot be restricted. */
static uint64_t own_principal(const struct apply *apply)
{
    const uint64_t principal = sender(apply)->principal;
    return principal == PRINCIPAL_REPLICA ? PRINCIPAL_MOUNT : principal;
}

static bool keeps_origins(const struct state *state)
{
    return state->version >= STATE_VERSION_ORIGINS;
}

static void set_text(char *to, struct bytes text)
{
    if (text.len > 0)
        memcpy(to, text.at, text.len);
    to[text.len] = '\0';
}

/* Fills in what all credentials have. Fails unless the table can take the credential. */
static int begin_credential(const struct apply *apply, uint64_t principal, struct bytes key, struct credential *new)
{
    const struct state *state = apply->state;
    uint8_t known[PRINCIPAL_KEY_BYTES];
    uint64_t owner;
    if (!principal_has_access(state, principal))
        return ERR_ACCESS;
    if (state_principal_key(state, principal_key_name(key.at), &owner, known))
        return ERR_EXISTS;
    if (!share_allows(share_rank_of(state, principal), credential_count(&state->credentials, principal),
                      state->credentials.by_id.count, LIMIT_CREDENTIALS))
        return ERR_TOO_MANY;
    new->id = state->zxid;
    new->principal = principal;
    new->created_ns = apply->now_ns;
    memcpy(new->key, key.at, PRINCIPAL_KEY_BYTES);
    return ERR_OK;
}

/* Deletes each credential that `matches`. */
static void drop_all(struct state *state, bool (*matches)(const struct credential *credential, uint64_t value),
                     uint64_t value)
{
    uint64_t id = 0;
    for (const struct credential *each; (each = state_next_credential(state, id)) != NULL;) {
        id = each->id;
        if (matches(each, value))
            credential_drop(&state->credentials, id);
    }
}

/* --- invitations --- */

static void drop_expired(struct state *state)
{
    const struct credential *first;
    while ((first = credential_first_to_expire(&state->credentials)) != NULL &&
           !state_invitation_is_open(state, first->id))
        credential_drop(&state->credentials, first->id);
}

static int invite(struct apply *apply, const struct op_credential *op)
{
    struct state *state = apply->state;
    struct credential invitation = {.kind = CREDENTIAL_INVITATION, .once = op->once, .has_seal = op->seal.len > 0};
    struct principal_info named = {.id = own_principal(apply)};
    if (op->name.len > 0 && !state_principal_named(state, op->name, &named))
        return has_full_access(apply) ? ERR_NO_NODE : ERR_NOT_PERMITTED;
    if (named.id != own_principal(apply) && !has_full_access(apply))
        return ERR_NOT_PERMITTED;
    drop_expired(state); /* They admit nobody, so deleting them is right even if the request fails. */
    const int code = begin_credential(apply, named.id, op->key, &invitation);
    if (code != ERR_OK)
        return code;
    if (invitation.has_seal)
        memcpy(invitation.seal, op->seal.at, sizeof invitation.seal);
    if (op->lifetime_ms != 0) {
        const uint64_t expires_ns = (uint64_t)apply->now_ns + op->lifetime_ms * NS_PER_MS;
        if (apply->now_ns < 0 || expires_ns > INT64_MAX - SHARE_TOTAL(LIMIT_CREDENTIALS))
            return ERR_INVALID;
        invitation.expires_ns = credential_free_expiry(&state->credentials, (int64_t)expires_ns);
    }
    invitation.origin.under = keeps_origins(state) ? op->under : 0;
    invitation.inviter = sender(apply)->host_id;
    if (invitation.inviter != 0)
        set_text(invitation.name, bytes_of_text(sender(apply)->host));
    apply->result->id = invitation.id;
    return credential_put(&state->credentials, &invitation) ? ERR_OK : ERR_EXISTS;
}

static int withdraw_token(struct apply *apply, const struct op_credential *op)
{
    const struct credential *invitation = state_credential(apply->state, op->id);
    if (invitation == NULL || invitation->kind != CREDENTIAL_INVITATION)
        return ERR_NO_NODE;
    if (invitation->principal != own_principal(apply) && !has_full_access(apply))
        return ERR_NOT_PERMITTED;
    credential_drop(&apply->state->credentials, op->id);
    return ERR_OK;
}

/* --- hosts --- */

/* Cuts the name if the suffix would not fit otherwise. */
static void name_with_suffix(struct bytes name, const char *suffix, char to[LIMIT_PRINCIPAL_BYTES + 1])
{
    const size_t room = LIMIT_PRINCIPAL_BYTES - strlen(suffix);
    set_text(to, (struct bytes){name.at, name.len < room ? name.len : room});
    set_text(to + strlen(to), bytes_of_text(suffix));
}

static void choose_name(const struct state *state, const struct op_credential *op, struct credential *host)
{
    char suffix[sizeof "-ffffffffffffffff"];
    set_text(host->name, op->name);
    for (unsigned i = 2;
         i <= NUMBERED_NAMES + 1 && !op->exact_name && !credential_name_is_free(&state->credentials, host->name); i++) {
        if (i <= NUMBERED_NAMES)
            snprintf(suffix, sizeof suffix, "-%u", i);
        else
            snprintf(suffix, sizeof suffix, "-%" PRIx64, host->id);
        name_with_suffix(op->name, suffix, host->name);
    }
}

/* Fills *host with the principal's host that has the key, or else with a new host. */
static int find_or_begin_host(const struct apply *apply, uint64_t principal, const struct op_credential *op,
                              struct credential *host)
{
    const struct credential *known = state_credential_of_key(apply->state, principal_key_name(op->key.at));
    if (known != NULL && known->kind == CREDENTIAL_HOST && known->principal == principal) {
        *host = *known;
        return ERR_OK;
    }
    *host = (struct credential){.kind = CREDENTIAL_HOST, .seen_ns = apply->now_ns};
    const int code = begin_credential(apply, principal, op->key, host);
    if (code == ERR_OK)
        choose_name(apply->state, op, host);
    return code;
}

static int add_host(struct apply *apply, const struct op_credential *op)
{
    struct state *state = apply->state;
    const uint64_t id = sender(apply)->principal;
    const struct credential *invitation = state_invitation_is_open(state, id) ? state_credential(state, id) : NULL;
    struct credential host;
    /* The id of an invitation that has ended is no principal, so it has no access. */
    const int code =
        find_or_begin_host(apply, invitation != NULL ? invitation->principal : own_principal(apply), op, &host);
    if (code != ERR_OK)
        return code;
    if (host.id == state->zxid && keeps_origins(state))
        host.origin = (struct credential_origin){.under = op->under,
                                                 .host_name = op->host_name,
                                                 .machine = op->machine,
                                                 .invitation = invitation != NULL ? id : 0,
                                                 .copied_from = op->copied_from,
                                                 .has_only_own_key = op->has_only_own_key};
    if (invitation != NULL && invitation->has_seal) {
        host.has_seal = true;
        memcpy(host.seal, invitation->seal, sizeof host.seal);
    }
    if (!credential_put(&state->credentials, &host))
        return ERR_EXISTS;
    if (invitation != NULL && invitation->once)
        credential_drop(&state->credentials, id);
    apply->result->id = host.id;
    apply->result->name_len = (uint32_t)strlen(host.name);
    set_text(apply->result->name, bytes_of_text(host.name));
    return ERR_OK;
}

static void set_replica(struct state *state, const struct credential *host, uint32_t replica)
{
    struct credential changed = *host;
    changed.origin.was_member |= keeps_origins(state) && (replica != 0 || host->replica != 0);
    changed.replica = replica;
    credential_put(&state->credentials, &changed);
}

/* A member's id passes to the host that has announced it last. Only a host with full access is believed. */
static int announce_host(struct apply *apply, const struct op_credential *op)
{
    struct state *state = apply->state;
    const struct credential *host = state_credential(state, sender(apply)->host_id), *other = NULL;
    if (host == NULL)
        return ERR_NO_NODE;
    if (keeps_origins(state) && host->origin.host_name == 0) {
        struct credential changed = *host;
        changed.origin.host_name = op->host_name;
        changed.origin.machine = op->machine;
        credential_put(&state->credentials, &changed);
    }
    if (!has_full_access(apply))
        return ERR_OK;
    while (op->replica != 0 && (other = state_next_credential(state, other == NULL ? 0 : other->id)) != NULL)
        if (other->replica == op->replica)
            set_replica(state, other, 0);
    set_replica(state, host, op->replica);
    return ERR_OK;
}

static bool was_invited_by(const struct credential *credential, uint64_t host)
{
    return credential->inviter == host;
}

static int revoke_host(struct apply *apply, const struct op_credential *op)
{
    const struct credential *host = state_host_named(apply->state, op->name);
    const bool is_own = host != NULL && host->id == sender(apply)->host_id;
    if (!is_own && !has_full_access(apply))
        return ERR_NOT_PERMITTED;
    if (host == NULL)
        return ERR_NO_NODE;
    if (op->action == CREDENTIAL_PRUNE && !credential_is_unseen(host, apply->now_ns, op->lifetime_ms))
        return ERR_BUSY;
    apply->result->id = host->id;
    credential_drop(&apply->state->credentials, host->id);
    if (!is_own)
        drop_all(apply->state, was_invited_by, apply->result->id);
    return ERR_OK;
}

void credential_note_shared_key(struct apply *apply)
{
    const struct credential *known = state_credential(apply->state, sender(apply)->host_id);
    if (known == NULL)
        return;
    struct credential host = *known;
    host.origin.has_only_own_key = false;
    credential_put(&apply->state->credentials, &host);
}

/* --- a change of replica.key --- */

static int renew_host(struct apply *apply, const struct op_credential *op)
{
    struct state *state = apply->state;
    const struct credential *known = state_credential(state, sender(apply)->host_id);
    uint8_t taken[PRINCIPAL_KEY_BYTES];
    uint64_t owner;
    if (known == NULL)
        return ERR_NO_NODE;
    if (memcmp(known->key, op->key.at, PRINCIPAL_KEY_BYTES) == 0)
        return ERR_OK;
    if (known->origin.under == op->under || state_principal_key(state, principal_key_name(op->key.at), &owner, taken))
        return ERR_EXISTS;
    struct credential host = *known;
    memcpy(host.old_key, known->key, PRINCIPAL_KEY_BYTES);
    memcpy(host.key, op->key.at, PRINCIPAL_KEY_BYTES);
    host.old_under = known->origin.under != 0 ? known->origin.under : op->id;
    host.origin.under = op->under;
    credential_drop(&state->credentials, host.id);
    credential_put(&state->credentials, &host);
    return ERR_OK;
}

static int bind_all(struct apply *apply, const struct op_credential *op)
{
    struct credential each = {0};
    for (const struct credential *next; (next = state_next_credential(apply->state, each.id)) != NULL;) {
        each = *next;
        if (each.origin.under == 0) {
            each.origin.under = op->under;
            credential_put(&apply->state->credentials, &each);
        } else if (each.kind == CREDENTIAL_INVITATION && each.origin.under != op->under) {
            credential_drop(&apply->state->credentials, each.id);
        }
    }
    return ERR_OK;
}

/* --- sessions --- */

static void set_session_host(struct state *state, struct session *session, const struct credential *host)
{
    session_before_change(state, session);
    session->info.host_id = host != NULL ? host->id : 0;
    if (host != NULL)
        set_text(session->info.host, bytes_of_text(host->name));
    session_after_change(state, session);
}

void credential_note_seen(struct apply *apply, uint64_t host_id)
{
    const struct credential *known = state_credential(apply->state, host_id);
    if (known == NULL)
        return;
    struct credential host = *known;
    host.seen_ns = apply->now_ns;
    credential_put(&apply->state->credentials, &host);
}

static int note_sighting(struct apply *apply, const struct op_credential *op)
{
    struct session *session = session_find(apply->state, op->session);
    const struct credential *known = state_credential(apply->state, op->id);
    if (op->session == 0 && apply->state->version >= STATE_VERSION_SEEN_READERS) {
        credential_note_seen(apply, op->id);
        return ERR_OK;
    }
    if (session == NULL || session->info.client || state_host_is_revoked(apply->state, &session->info))
        return ERR_NO_SESSION;
    if (op->id != 0 && (known == NULL || known->kind != CREDENTIAL_HOST))
        return ERR_NO_NODE;
    set_session_host(apply->state, session, known);
    if (known == NULL)
        return ERR_OK;
    struct credential host = *known;
    host.seen_ns = apply->now_ns;
    set_text(host.address, op->address);
    set_text(host.release, op->release);
    credential_put(&apply->state->credentials, &host);
    return ERR_OK;
}

static int may_end_session(struct apply *apply, const struct op_credential *op)
{
    const struct session *session = session_find(apply->state, op->session);
    if (session == NULL || op->session == apply->entry->session)
        return ERR_NO_NODE;
    return has_full_access(apply) || session->info.principal == sender(apply)->principal ? ERR_OK : ERR_NOT_PERMITTED;
}

/* --- principals --- */

static bool belongs_to(const struct credential *credential, uint64_t principal)
{
    return credential->principal == principal;
}

void credential_end_all(struct state *state, uint64_t principal)
{
    if (credential_count(&state->credentials, principal) == 0)
        return;
    for (struct session *session = session_first(state); session != NULL; session = session_next(state, session)) {
        const struct credential *host = state_credential(state, session->info.host_id);
        if (host != NULL && host->principal == principal)
            set_session_host(state, session, NULL);
    }
    drop_all(state, belongs_to, principal);
}

static int retire_shared(struct apply *apply, const struct op_credential *op)
{
    struct principal_info info;
    if (!has_full_access(apply))
        return ERR_NOT_PERMITTED;
    if (!state_principal_named(apply->state, op->name, &info))
        return ERR_NO_NODE;
    const uint32_t kept = op->action == CREDENTIAL_RETIRE_OLD;
    if (info.key_count < kept)
        return ERR_NO_NODE;
    if (kept > 0)
        memmove(info.keys[0], info.keys[info.key_count - 1], PRINCIPAL_KEY_BYTES);
    info.key_count = kept;
    memset(info.keys + kept, 0, sizeof info.keys - kept * sizeof *info.keys);
    memset(info.ended_under, 0, sizeof info.ended_under);
    info.ended = info.id == PRINCIPAL_MOUNT;
    return principal_put(apply->state, &info) ? ERR_OK : ERR_TOO_MANY;
}

int apply_credential(struct apply *apply, const struct op_credential *op)
{
    static int (*const actions[])(struct apply * apply,
                                  const struct op_credential *op) = {[CREDENTIAL_INVITE] = invite,
                                                                     [CREDENTIAL_WITHDRAW] = withdraw_token,
                                                                     [CREDENTIAL_ADD_HOST] = add_host,
                                                                     [CREDENTIAL_ANNOUNCE] = announce_host,
                                                                     [CREDENTIAL_REVOKE] = revoke_host,
                                                                     [CREDENTIAL_RETIRE_SHARED] = retire_shared,
                                                                     [CREDENTIAL_SEEN] = note_sighting,
                                                                     [CREDENTIAL_RENEW] = renew_host,
                                                                     [CREDENTIAL_BIND] = bind_all,
                                                                     [CREDENTIAL_PRUNE] = revoke_host,
                                                                     [CREDENTIAL_RETIRE_OLD] = retire_shared,
                                                                     [CREDENTIAL_END_SESSION] = may_end_session};
    if ((apply->entry->session == 0) != (op->action == CREDENTIAL_SEEN || op->action == CREDENTIAL_BIND))
        return ERR_NOT_PERMITTED;
    if (apply->entry->session != 0 && state_host_is_revoked(apply->state, sender(apply)))
        return ERR_ACCESS;
    return actions[op->action](apply, op);
}
