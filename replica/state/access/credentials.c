#include "replica/state/access/credentials.h"

#include "replica/state/internal.h"

const struct credential *state_credential(const struct state *state, uint64_t id)
{
    return credential_find(&state->credentials, id);
}

const struct credential *state_credential_of_key(const struct state *state, uint64_t key_name)
{
    return credential_find_key(&state->credentials, key_name);
}

const struct credential *state_host_named(const struct state *state, struct bytes name)
{
    return credential_find_host(&state->credentials, name);
}

const struct credential *state_next_credential(const struct state *state, uint64_t id)
{
    return credential_next(&state->credentials, id);
}

uint64_t state_hosts(const struct state *state)
{
    return state->credentials.by_name.count;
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
