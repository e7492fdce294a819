/* remaining_access.h - warns the operator of access that a command leaves open or opens again. Each warning has the
 * command that ends the access. */
#ifndef PACT_REMAINING_ACCESS_H
#define PACT_REMAINING_ACCESS_H

#include "fs/pactctl/tool/ask.h"

/*
 * Names all that may still open the cluster for a revoked host. pactctl puts these secrets on a host:
 *
 *   - the host's own key and the invitations that this key has made, which a revocation by another host ends;
 *   - the invitations that the host has read, or has made with another key;
 *   - shared keys: the first mount.key, invited/NAME.key, and the files of --key-out;
 *   - replica.key, on a member;
 *   - the keys of other entries, if the machine was installed anew or copied.
 *
 * `credentials` and `principals` are the results of those queries from before the revocation.
 */
void warn_after_revocation(const struct item_credential *host, bool by_itself, struct bytes credentials,
                           struct bytes principals);

/* Names each change of a host, an invitation, a key or a grant that is undone if `backup` replaces `running`. */
void warn_before_restore(const struct state *running, const struct state *backup);

#endif
