/* author.h - who makes a change: the user, process and command that `pactctl log` shows.
 *
 * Opening a file in /proc takes far longer than reading it, so the files of the most recent callers stay open. The
 * command name is read at each call, because execve changes it. The functions are thread-safe. */
#ifndef PACT_AUTHOR_H
#define PACT_AUTHOR_H

#include "fs/mount/base/mount.h"

struct authors *authors_new(void);
void authors_free(struct authors *authors);

/* Describes the caller of a request. For a caller from outside our pid namespace only the uid is known. */
struct author author_of(fuse_req_t req);

#endif
