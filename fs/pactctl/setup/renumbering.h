/* renumbering.h - decides which pairs of `host renumber` this host still has to apply.
 *
 * A single pair can be applied twice without harm. Pairs that are linked cannot: one's new host is another's old one,
 * as in a swap. So each group of linked pairs is skipped if the files have its result already. The result of a swap
 * looks like its start, so the file `renumbered` records the linked pairs that were applied. */
#ifndef PACT_RENUMBERING_H
#define PACT_RENUMBERING_H

#include "fs/pactctl/setup/host.h"
#include "fs/pactctl/setup/renaming.h"

/* Removes the pairs that were applied before, applies the others to `members`, and stages the record. `members` is
 * empty on a host that only mounts. Returns an exit code, and prints a message first unless that is EXIT_DONE. */
int renumbering_plan(struct host *host, struct renamings *renamings, struct membership *members);

#endif
