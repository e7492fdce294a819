/* losses.h - tells the operator of the grants and locks that end when znodes are deleted. */
#ifndef PACT_LOSSES_H
#define PACT_LOSSES_H

#include "fs/pactctl/tool/pactctl.h"

/* Prints a warning for each grant and each held lock of these znodes, and returns the number of warnings. It sorts the
 * ids. A key that may not list the principals is told of no grant. */
size_t losses_warn(struct tool *tool, uint64_t *ids, size_t count);

#endif
