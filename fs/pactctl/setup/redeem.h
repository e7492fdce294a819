/* redeem.h - trades the token of an invitation for the host's keys. */
#ifndef PACT_REDEEM_H
#define PACT_REDEEM_H

#include "fs/pactctl/setup/host_key.h"
#include "fs/pactctl/setup/invitation.h"

/* A key whose file is merely deleted stays valid. */
#define OTHER_KEY_ADVICE                                                                                               \
    "is another key of this cluster; to use the invitation, run pactctl leave first, which revokes a host's own key; " \
    "a shared key stays valid until pactctl rekey --end-old"

struct redemption {
    struct host_key key;
    bool can_repeat; /* The invitation admits any number of hosts. */
};

/* Replaces the token of the invitation by the host's own key, and decrypts its replica.key. A host that has joined
 * already keeps its key, and needs no valid token for that. `name` is as for host_key_register. Returns EXIT_DONE, or
 * prints a message and returns another exit code. */
int redeem(struct redemption *redemption, const struct config_dir *dir, struct invitation *invitation,
           const char *name);
/* Call it if the join fails, also if `redeem` has failed or was not called. It revokes a new key, unless the host
 * could not get another. */
void redeem_undo(const struct redemption *redemption);

#endif
