#include "fs/pactctl/setup/remaining_access.h"

#include <inttypes.h>

#include "fs/pactctl/tool/credentials.h"
#include "replica/state/access/access.h"

/* --- a revocation --- */

/* Returns whether `name` is `base` with a suffix such as a join adds to a name that is taken. */
static bool has_suffix_after(const char *name, const char *base)
{
    const size_t len = strlen(base);
    return strncmp(name, base, len) == 0 && name[len] == '-' && name[len + 1] != '\0' &&
           name[len + 1 + strspn(name + len + 1, "0123456789abcdef")] == '\0';
}

/* An entry that was made before state version 15 has only its name to go by. */
static bool may_be_same_machine(const struct credential *host, const struct credential *other)
{
    const struct credential_origin *own = &host->origin, *theirs = &other->origin;
    if (own->host_name == 0 || theirs->host_name == 0)
        return has_suffix_after(other->name, host->name) || has_suffix_after(host->name, other->name);
    return own->host_name == theirs->host_name;
}

static void warn_of_entry(const struct credential *host, const struct credential *other)
{
    if (other->id == host->origin.copied_from)
        fail("warning: %s has had the key of %s; to end that key, run pactctl host revoke %s", host->name, other->name,
             other->name);
    else if (other->origin.copied_from == host->id || may_be_same_machine(host, other))
        fail("warning: %s may be the same machine as %s; if so, run pactctl host revoke %s", other->name, host->name,
             other->name);
}

/* Returns how the host may know the invitation, or NULL. A host that has joined can read any invitation of its
 * principal without a trace, unless the join uses that invitation up. */
static const char *link_to_invitation(const struct item_credential *host, const struct credential *invitation)
{
    const struct credential_origin *origin = &host->is.origin;
    const bool is_of_principal = invitation->principal == host->is.principal;
    if (invitation->id == origin->invitation)
        return "has joined with";
    if (strcmp(invitation->name, host->is.name) == 0)
        return "has made";
    const bool had_other_key = !origin->has_only_own_key || origin->was_member;
    if (invitation->inviter == 0 ? had_other_key && (is_of_principal || host->has_full_access)
                                 : invitation->inviter == origin->copied_from)
        return "may have made";
    return is_of_principal && !invitation->once ? "may have read" : NULL;
}

static void warn_of_shared_keys(const struct item_credential *host, struct bytes principals)
{
    for (struct query_item item; query_next_item(&principals, &item);) {
        const struct item_principal *is = &item.principal.is;
        if (item.kind != ITEM_PRINCIPAL || (is->granted_keys == 0 && !is->has_mount_key) ||
            (is->id != host->is.principal && !host->has_full_access))
            continue;
        const char *name = item.principal.name.at;
        fail("warning: %s may have the shared key of %s; to end that key, run pactctl host retire-shared-key %s",
             host->is.name, name, name);
    }
}

void warn_after_revocation(const struct item_credential *host, bool by_itself, struct bytes credentials,
                           struct bytes principals)
{
    const struct credential *is = &host->is;
    for (struct query_item item; query_next_item(&credentials, &item);) {
        const struct credential *other = &item.credential.is;
        if (item.kind != ITEM_CREDENTIAL || other->id == is->id || (other->inviter == is->id && !by_itself))
            continue;
        if (other->kind == CREDENTIAL_HOST)
            warn_of_entry(is, other);
        const char *link = credentials_can_admit(&item.credential) ? link_to_invitation(host, other) : NULL;
        if (link != NULL)
            fail(
                "warning: %s %s an invitation that is still open; to end it, run pactctl invitations withdraw %" PRIx64,
                is->name, link, other->id);
    }
    if (!is->origin.has_only_own_key)
        warn_of_shared_keys(host, principals);
    if (is->replica != 0)
        fail("warning: %s has run replica %u; if that is still a member, run pactctl member remove %u", is->name,
             is->replica, is->replica);
    if (is->replica != 0 || is->has_seal || is->origin.was_member)
        fail("warning: %s knows replica.key; to end that key, begin with pactctl keygen --after, as \"Changing "
             "replica.key\" in pactfs-operations(7) says",
             is->name);
}

/* --- a restore --- */

static bool has_key(const struct state *state, const uint8_t key[PRINCIPAL_KEY_BYTES])
{
    uint8_t found[PRINCIPAL_KEY_BYTES];
    uint64_t principal;
    return state_principal_key(state, principal_key_name(key), &principal, found);
}

static void compare_credentials(const struct state *running, const struct state *backup)
{
    const struct credential *each;
    for (uint64_t id = 0; (each = state_next_credential(backup, id)) != NULL; id = each->id) {
        const struct item_credential item = {.is = *each, .is_open = state_invitation_is_open(backup, each->id)};
        if (has_key(running, each->key))
            continue;
        if (each->kind == CREDENTIAL_HOST)
            fail("warning: the restore admits the revoked host %s again; afterwards run pactctl host revoke %s",
                 each->name, each->name);
        else if (credentials_can_admit(&item))
            fail("warning: the restore opens an invitation again; afterwards run pactctl invitations withdraw %" PRIx64,
                 each->id);
    }
    for (uint64_t id = 0; (each = state_next_credential(running, id)) != NULL; id = each->id) {
        if (has_key(backup, each->key))
            continue;
        if (each->kind == CREDENTIAL_HOST)
            fail("warning: the restore shuts out the host %s; afterwards run pactctl join there with a new invitation",
                 each->name);
        else if (state_invitation_is_open(running, each->id))
            fail("warning: the restore ends the invitation %" PRIx64, each->id);
    }
}

static bool has_all_keys(const struct state *state, const struct principal_info *principal)
{
    for (uint32_t i = 0; i < principal->key_count; i++)
        if (!has_key(state, principal->keys[i]))
            return false;
    return true;
}

static bool has_grant(const struct principal_info *principal, struct grant wanted)
{
    for (uint32_t i = 0; i < principal->grant_count; i++)
        if (principal->grants[i].id == wanted.id && (principal->grants[i].write || !wanted.write))
            return true;
    return principal->whole;
}

static void compare_principal(const struct state *running, const struct state *backup,
                              const struct principal_info *then)
{
    struct principal_info now;
    if (!state_principal(running, then->id, &now) || (then->whole && !now.whole)) {
        fail("warning: the restore gives %s its revoked access again; afterwards run pactctl revoke %s", then->name,
             then->name);
        return;
    }
    if (!has_all_keys(running, then) || (now.ended && !then->ended))
        fail("warning: the restore makes a shared key of %s valid again; afterwards run pactctl host retire-shared-key "
             "%s",
             then->name, then->name);
    for (uint32_t i = 0; i < then->grant_count; i++) {
        const struct node *directory = state_node(backup, then->grants[i].id);
        if (directory == NULL || has_grant(&now, then->grants[i]))
            continue;
        char *path = path_of(backup, directory), *word = quote_for_shell(path);
        fail("warning: the restore gives %s a revoked grant again; afterwards run pactctl revoke %s %s", then->name,
             then->name, word);
        free(word);
        free(path);
    }
}

void warn_before_restore(const struct state *running, const struct state *backup)
{
    struct principal_info principal;
    compare_credentials(running, backup);
    if (state_principal(backup, PRINCIPAL_MOUNT, &principal)) /* The table has it only after it was changed. */
        compare_principal(running, backup, &principal);
    for (size_t index = 0; state_next_principal(backup, &index, &principal);)
        if (principal.id != PRINCIPAL_MOUNT)
            compare_principal(running, backup, &principal);
    for (size_t index = 0; state_next_principal(running, &index, &principal);)
        if (!has_all_keys(backup, &principal))
            fail("warning: the restore ends the newest shared key of %s", principal.name);
}
