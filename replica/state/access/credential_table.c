#include "replica/state/access/credential_table.h"

#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/state/internal.h"

struct stored {
    struct credential credential;
    struct branch by_id, by_key, by_name, by_expiry;
};

struct count {
    struct branch by_principal;
    uint64_t credentials;
};

/* Returns the credential that contains the branch, or NULL if the branch is NULL. */
#define CREDENTIAL_OF(branch, member) credential_at(branch, offsetof(struct stored, member))

static const struct credential *credential_at(const struct branch *branch, size_t offset)
{
    return branch == NULL ? NULL : (const struct credential *)(const void *)((const char *)branch - offset);
}

static uint64_t hash_host_name(struct bytes name)
{
    return hash_bytes(name.at, name.len, 0);
}

/* --- reading --- */

const struct credential *state_credential(const struct state *state, uint64_t id)
{
    return CREDENTIAL_OF(treap_find(&state->credentials.by_id, id), by_id);
}

const struct credential *state_credential_of_key(const struct state *state, uint64_t key_name)
{
    return CREDENTIAL_OF(treap_find(&state->credentials.by_key, key_name), by_key);
}

const struct credential *state_host_named(const struct state *state, struct bytes name)
{
    const struct credential *host =
        CREDENTIAL_OF(treap_find(&state->credentials.by_name, hash_host_name(name)), by_name);
    return host != NULL && bytes_are(name, host->name) ? host : NULL;
}

const struct credential *state_next_credential(const struct state *state, uint64_t id)
{
    return CREDENTIAL_OF(treap_from(&state->credentials.by_id, id + 1), by_id);
}

bool state_invitation_is_open(const struct state *state, uint64_t id)
{
    const struct credential *invitation = state_credential(state, id);
    return invitation != NULL && invitation->kind == CREDENTIAL_INVITATION &&
           (invitation->expires_ns == 0 || state_date_ns(state) < invitation->expires_ns);
}

bool state_host_is_revoked(const struct state *state, const struct session_info *session)
{
    return session->host_id != 0 && state_credential(state, session->host_id) == NULL;
}

/* A name with the hash of another name counts as taken too. */
bool credential_name_is_free(const struct state *state, const char *name)
{
    return treap_find(&state->credentials.by_name, hash_host_name(bytes_of_text(name))) == NULL;
}

int64_t credential_free_expiry(const struct state *state, int64_t ns)
{
    while (treap_find(&state->credentials.by_expiry, (uint64_t)ns) != NULL)
        ns++;
    return ns;
}

const struct credential *credential_first_to_expire(const struct state *state)
{
    return CREDENTIAL_OF(treap_from(&state->credentials.by_expiry, 0), by_expiry);
}

static struct count *find_count(const struct state *state, uint64_t principal)
{
    struct branch *found = treap_find(&state->credentials.counts, principal);
    return found == NULL ? NULL : CONTAINER_OF(found, struct count, by_principal);
}

uint64_t credential_count(const struct state *state, uint64_t principal)
{
    const struct count *count = find_count(state, principal);
    return count == NULL ? 0 : count->credentials;
}

/* --- changing --- */

static bool is_new_everywhere(const struct state *state, const struct credential *credential)
{
    return state_credential_of_key(state, principal_key_name(credential->key)) == NULL &&
           (credential->kind != CREDENTIAL_HOST || credential_name_is_free(state, credential->name)) &&
           treap_find(&state->credentials.by_expiry, (uint64_t)credential->expires_ns) == NULL;
}

static void add_stored(struct state *state, const struct credential *credential)
{
    struct credential_table *table = &state->credentials;
    struct stored *stored = mem_new(sizeof *stored);
    *stored = (struct stored){.credential = *credential,
                              .by_id.key = credential->id,
                              .by_key.key = principal_key_name(credential->key),
                              .by_name.key = hash_host_name(bytes_of_text(credential->name)),
                              .by_expiry.key = (uint64_t)credential->expires_ns};
    treap_insert(&table->by_id, &stored->by_id);
    treap_insert(&table->by_key, &stored->by_key);
    if (credential->kind == CREDENTIAL_HOST)
        treap_insert(&table->by_name, &stored->by_name);
    if (credential->expires_ns != 0)
        treap_insert(&table->by_expiry, &stored->by_expiry);
    struct count *count = find_count(state, credential->principal);
    if (count == NULL) {
        count = mem_new(sizeof *count);
        count->by_principal.key = credential->principal;
        treap_insert(&table->counts, &count->by_principal);
    }
    count->credentials++;
    table->sum += digest_credential(credential);
}

bool credential_put(struct state *state, const struct credential *credential)
{
    struct branch *found = treap_find(&state->credentials.by_id, credential->id);
    if (found != NULL) {
        struct credential *old = &CONTAINER_OF(found, struct stored, by_id)->credential;
        state->credentials.sum += digest_credential(credential) - digest_credential(old);
        *old = *credential;
        return true;
    }
    if (!is_new_everywhere(state, credential))
        return false;
    add_stored(state, credential);
    return true;
}

void credential_drop(struct state *state, uint64_t id)
{
    struct credential_table *table = &state->credentials;
    struct stored *stored = CONTAINER_OF(treap_find(&table->by_id, id), struct stored, by_id);
    const struct credential *credential = &stored->credential;
    struct count *count = find_count(state, credential->principal);
    table->sum -= digest_credential(credential);
    treap_remove(&table->by_id, &stored->by_id);
    treap_remove(&table->by_key, &stored->by_key);
    if (credential->kind == CREDENTIAL_HOST)
        treap_remove(&table->by_name, &stored->by_name);
    if (credential->expires_ns != 0)
        treap_remove(&table->by_expiry, &stored->by_expiry);
    if (--count->credentials == 0) {
        treap_remove(&table->counts, &count->by_principal);
        free(count);
    }
    free(stored);
}

void credential_free_all(struct state *state)
{
    for (const struct credential *first; (first = state_next_credential(state, 0)) != NULL;)
        credential_drop(state, first->id);
}
