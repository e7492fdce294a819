/* lock_text.h - lists the locks of a directory as readable text. */
#ifndef PACT_LOCK_TEXT_H
#define PACT_LOCK_TEXT_H

#include "fs/mount/base/mount.h"

/* Builds `.pact/locks`: a line for each lock on a directory and its children, holders first. The fields are name, kind,
 * mode, holds or waits, host, pid, since when, range, fencing token and command. Returns ERR_OK, and the caller owns a
 * reference to *text; or NO_NODE. */
int locks_text(struct mount *mount, uint64_t directory, struct data **text);

/* The text also has the directory's numbered entries. A view knows the host of another session only if that session has
 * a lock, so the text has "-" for the other hosts. The first function returns whether that would happen. The second
 * takes the entries from the records of a QUERY_LOCKS about the directory, if those have any. */
bool locks_lack_hosts(struct mount *mount, uint64_t directory);
int locks_text_with_hosts(struct mount *mount, uint64_t directory, struct bytes answer, struct data **text);

#endif
