/* lock_text.h - lists the locks of a directory as readable text. */
#ifndef PACT_LOCK_TEXT_H
#define PACT_LOCK_TEXT_H

#include "fs/mount/base/mount.h"

/* Builds `.pact/locks`: a line for each lock on a directory and its children, holders first. The fields are name, kind,
 * mode, holds or waits, host, pid, since when, range, fencing token and command. Returns ERR_OK, and the caller owns a
 * reference to *text; or NO_NODE. */
int locks_text(struct mount *mount, uint64_t directory, struct data **text);

#endif
