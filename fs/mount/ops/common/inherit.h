/* inherit.h - the properties that a new znode inherits from its directory. */
#ifndef PACT_INHERIT_H
#define PACT_INHERIT_H

#include "fs/client/text/token.h"
#include "fs/mount/base/mount.h"

/* Applies the group, the set-group-ID bit and the policy of the directory create->at.id. `tokens` has those of the
 * name, and gets those of the policy. Returns ERR_OK, ERR_NO_NODE, or the error of token_combine. */
int inherit_from_parent(struct mount *mount, struct tokens *tokens, struct op_create *create);

#endif
