#include "replica/state/credential/table.h"

#include <assert.h>
#include <string.h>

#include "proto/base/memory.h"
#include "replica/state/base/hash.h"
#include "replica/state/base/hook.h"
#include "replica/state/credential/record.h"

struct stored {
    struct credential credential;
    struct branch by_id, by_key, by_old_key, by_name, by_expiry;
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

const struct credential *credential_find(const struct credential_table *table, uint64_t id)
{
    return CREDENTIAL_OF(treap_find(&table->by_id, id), by_id);
}

const struct credential *credential_find_key(const struct credential_table *table, uint64_t key_name)
{
    const struct credential *found = CREDENTIAL_OF(treap_find(&table->by_key, key_name), by_key);
    return found != NULL ? found : CREDENTIAL_OF(treap_find(&table->by_old_key, key_name), by_old_key);
}

const struct credential *credential_find_host(const struct credential_table *table, struct bytes name)
{
    const struct credential *host = CREDENTIAL_OF(treap_find(&table->by_name, hash_host_name(name)), by_name);
    return host != NULL && bytes_are(name, host->name) ? host : NULL;
}

const struct credential *credential_next(const struct credential_table *table, uint64_t id)
{
    return CREDENTIAL_OF(treap_from(&table->by_id, id + 1), by_id);
}

/* A name with the hash of another name counts as taken too. */
bool credential_name_is_free(const struct credential_table *table, const char *name)
{
    return treap_find(&table->by_name, hash_host_name(bytes_of_text(name))) == NULL;
}

int64_t credential_free_expiry(const struct credential_table *table, int64_t ns)
{
    while (treap_find(&table->by_expiry, (uint64_t)ns) != NULL)
        ns++;
    return ns;
}

const struct credential *credential_first_to_expire(const struct credential_table *table)
{
    return CREDENTIAL_OF(treap_from(&table->by_expiry, 0), by_expiry);
}

static struct count *find_count(const struct credential_table *table, uint64_t principal)
{
    struct branch *found = treap_find(&table->counts, principal);
    return found == NULL ? NULL : CONTAINER_OF(found, struct count, by_principal);
}

uint64_t credential_count(const struct credential_table *table, uint64_t principal)
{
    const struct count *count = find_count(table, principal);
    return count == NULL ? 0 : count->credentials;
}

/* --- changing --- */

static bool is_new_everywhere(const struct credential_table *table, const struct credential *credential)
{
    return credential_find_key(table, principal_key_name(credential->key)) == NULL &&
           (credential->old_under == 0 ||
            credential_find_key(table, principal_key_name(credential->old_key)) == NULL) &&
           (credential->kind != CREDENTIAL_HOST || credential_name_is_free(table, credential->name)) &&
           treap_find(&table->by_expiry, (uint64_t)credential->expires_ns) == NULL;
}

static void add_stored(struct credential_table *table, const struct credential *credential)
{
    struct stored *stored = mem_new(sizeof *stored);
    *stored = (struct stored){.credential = *credential,
                              .by_id.key = credential->id,
                              .by_key.key = principal_key_name(credential->key),
                              .by_old_key.key = principal_key_name(credential->old_key),
                              .by_name.key = hash_host_name(bytes_of_text(credential->name)),
                              .by_expiry.key = (uint64_t)credential->expires_ns};
    treap_insert(&table->by_id, &stored->by_id);
    treap_insert(&table->by_key, &stored->by_key);
    if (credential->old_under != 0)
        treap_insert(&table->by_old_key, &stored->by_old_key);
    if (credential->kind == CREDENTIAL_HOST)
        treap_insert(&table->by_name, &stored->by_name);
    if (credential->expires_ns != 0)
        treap_insert(&table->by_expiry, &stored->by_expiry);
    struct count *count = find_count(table, credential->principal);
    if (count == NULL) {
        count = mem_new(sizeof *count);
        count->by_principal.key = credential->principal;
        treap_insert(&table->counts, &count->by_principal);
    }
    count->credentials++;
    table->sum += digest_credential(credential);
}

bool credential_put(struct credential_table *table, const struct credential *credential)
{
    struct branch *found = treap_find(&table->by_id, credential->id);
    if (found != NULL) {
        struct credential *old = &CONTAINER_OF(found, struct stored, by_id)->credential;
        assert(memcmp(old->key, credential->key, sizeof old->key) == 0 && strcmp(old->name, credential->name) == 0);
        assert(old->expires_ns == credential->expires_ns && old->principal == credential->principal);
        table->sum += digest_credential(credential) - digest_credential(old);
        *old = *credential;
        return true;
    }
    if (!is_new_everywhere(table, credential))
        return false;
    add_stored(table, credential);
    return true;
}

void credential_drop(struct credential_table *table, uint64_t id)
{
    struct branch *found = treap_find(&table->by_id, id);
    assert(found != NULL);
    struct stored *stored = CONTAINER_OF(found, struct stored, by_id);
    const struct credential *credential = &stored->credential;
    struct count *count = find_count(table, credential->principal);
    table->sum -= digest_credential(credential);
    treap_remove(&table->by_id, &stored->by_id);
    treap_remove(&table->by_key, &stored->by_key);
    if (credential->old_under != 0)
        treap_remove(&table->by_old_key, &stored->by_old_key);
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

void credential_free_all(struct credential_table *table)
{
    for (const struct credential *first; (first = credential_next(table, 0)) != NULL;)
        credential_drop(table, first->id);
}
