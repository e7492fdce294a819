/* table.h - stores credentials, with an index for each way to find them. */
#ifndef PACT_CREDENTIAL_TABLE_H
#define PACT_CREDENTIAL_TABLE_H

#include "replica/state/base/treap.h"
#include "replica/state/credential/credential.h"

/* It begins as {0}. */
struct credential_table {
    struct treap by_id, by_key, by_old_key;
    struct treap by_name;   /* the hosts, by a hash of the name */
    struct treap by_expiry; /* the invitations that expire */
    struct treap counts;    /* by principal */
    uint64_t sum;           /* of the digests */
};

/* Stores a copy, which replaces the credential with the same id. Returns false, and changes nothing, if a new
 * credential has a key, a name or a time of expiry that is taken. A replacement keeps those three. */
bool credential_put(struct credential_table *table, const struct credential *credential);
void credential_drop(struct credential_table *table, uint64_t id); /* The credential must exist. */
void credential_free_all(struct credential_table *table);

/* These return NULL if there is no such credential. The result is borrowed until the table changes. */
const struct credential *credential_find(const struct credential_table *table, uint64_t id);
const struct credential *credential_find_key(const struct credential_table *table, uint64_t key_name);
const struct credential *credential_find_host(const struct credential_table *table, struct bytes name);
const struct credential *credential_next(const struct credential_table *table, uint64_t id); /* the lowest id above */

bool credential_name_is_free(const struct credential_table *table, const char *name);
/* Returns the first time from `ns` on at which no invitation expires. Times of expiry are unique, as they are keys. */
int64_t credential_free_expiry(const struct credential_table *table, int64_t ns);
/* Returns the invitation that expires first, or NULL. */
const struct credential *credential_first_to_expire(const struct credential_table *table);
uint64_t credential_count(const struct credential_table *table, uint64_t principal);

#endif
