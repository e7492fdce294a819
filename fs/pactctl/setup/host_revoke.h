/* host_revoke.h - `host revoke` and `host prune`. Each function prints its result and returns an exit code. */
#ifndef PACT_HOST_REVOKE_H
#define PACT_HOST_REVOKE_H

#include "fs/pactctl/tool/pactctl.h"

/* `name` is NULL for the host of the tool's key. */
int host_revoke(struct tool *tool, const char *name);
/* Revokes the hosts that have had no session for `unseen_ms`, except members. */
int host_prune(struct tool *tool, uint64_t unseen_ms, bool only_lists);

#endif
