#include "replica/view/query_credentials.h"

#include <string.h>

#include "replica/state/access/access.h"

/* `credential` is NULL for a shared key of the principal. */
static struct item_credential describe(const struct state *state, uint64_t principal,
                                       const struct credential *credential)
{
    struct item_credential item = {0};
    struct principal_info info = {0};
    if (credential != NULL) {
        item.is = *credential;
        item.is_open = state_invitation_is_open(state, credential->id);
        principal = credential->principal;
    }
    item.has_full_access = principal_may_all(state, principal);
    state_principal(state, principal, &info);
    memcpy(item.principal, info.name, sizeof item.principal);
    return item;
}

bool credentials_write_next(struct record_queue *queue, const struct state *state, uint64_t principal, uint64_t *id)
{
    const struct credential *credential = state_next_credential(state, *id);
    if (credential == NULL)
        return false;
    *id = credential->id;
    if (credential->principal != principal && !principal_may_all(state, principal))
        return true;
    struct item_credential item = describe(state, principal, credential);
    memset(item.is.seal, 0, sizeof item.is.seal);
    query_add_credential(queue, ITEM_CREDENTIAL, &item);
    return true;
}

/* A token is not told its seal. Otherwise a one-time invitation would open replica.key without being used up. */
void credentials_write_own(struct record_queue *queue, const struct state *state, uint64_t principal, uint64_t key_name,
                           const uint8_t replicas_key[PRINCIPAL_KEY_BYTES])
{
    struct item_credential item = describe(state, principal, state_credential_of_key(state, key_name));
    if (item.is.kind != CREDENTIAL_HOST)
        memset(item.is.seal, 0, sizeof item.is.seal);
    memcpy(item.replicas_key, replicas_key, sizeof item.replicas_key);
    query_add_credential(queue, ITEM_OWN_KEY, &item);
}
