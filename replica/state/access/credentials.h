/* credentials.h - reads the hosts and invitations of a state. replica/state/credential/credential.h explains them. */
#ifndef PACT_STATE_CREDENTIALS_H
#define PACT_STATE_CREDENTIALS_H

#include "replica/state/credential/credential.h"
#include "replica/state/state.h"

/* These return NULL if there is no such credential. The result is borrowed until the next entry is applied. */
const struct credential *state_credential(const struct state *state, uint64_t id);
const struct credential *state_credential_of_key(const struct state *state, uint64_t key_name); /* principal_key_name */
const struct credential *state_host_named(const struct state *state, struct bytes name);
/* Returns the credential with the lowest id above `id`. Start with 0. */
const struct credential *state_next_credential(const struct state *state, uint64_t id);
uint64_t state_hosts(const struct state *state); /* how many have a key of their own */

/* Returns whether the id is that of an invitation that can admit a host now. */
bool state_invitation_is_open(const struct state *state, uint64_t id);
/* Returns whether a session belongs to a host that was revoked. Such a session may do nothing until it is closed. */
bool state_host_is_revoked(const struct state *state, const struct session_info *session);

#endif
