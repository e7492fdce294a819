/* files.h - programs that use open files, through the product's state machine (fs/mount/buffer) and client.
 *
 *   host.c      a mount's worker: it gives the machine its inputs and submits its commits, as fs/mount/files does
 *   calls.c     system calls, as fs/mount/ops passes them to the machine
 *   job.c       starts programs, and runs them one call at a time
 *   counter.c, rewrite.c, private.c, shared.c   the programs and their checks, without the machine's headers
 *
 * The checks are the rules of WRITING in pactfs-semantics(7). They judge by the results of calls and by the log:
 *   1 OneFile     processes that share a file read what a file in memory would have
 *   2 Committed   what a close, fsync or append has confirmed is in the log
 *   3 Announced   the next holder of a lock reads what was written under it; a rename publishes the whole file
 *   4 Attributes  a secret is replaced before others may read its file
 *   5 Rewrite     nothing of a rewrite is committed or read before its close or the end of its first second
 *     Status      no commit has a part of a quick rewrite through a descriptor that stays open
 *   6 Reader      read and fstat show the version of the open, until offset 0 is read again; appends are followed
 *   7 Times       a close changes no size or time; a new version or name changes an mtime
 *   8 Killed      what a killed process has written is committed
 *   9 Reported    after a fault, data is missing only if a call has failed
 *  11 Later       neither a bare truncation nor fallocate removes what another host commits later
 *     Liveness    once all is well, each program ends, and no version remains */
#ifndef PACT_SIM_FILES_H
#define PACT_SIM_FILES_H

#include "tests/sim/cluster.h"

struct files *files_new(struct cluster *cluster);
void files_free(struct files *files); /* The hosts have been freed. */

/* --- the reference --- */

bool files_have_asked(const struct entry *entry); /* Returns whether a host has submitted the entry's request. */
void files_applied(struct cluster *cluster, const struct entry *entry, const struct result *result,
                   const struct changes *changes);

/* --- a mount. The functions do nothing if the mount has no host. --- */

void files_begin(struct mount *mount); /* Gives the mount a host. */
void files_end(struct mount *mount);   /* The host has died with all its programs. Its client has been freed. */
void files_settled(struct mount *mount);

void host_changed(struct mount *mount, const struct changes *changes); /* NULL: the tree was replaced. */
void host_session(struct mount *mount, uint64_t session);              /* 0: the session was lost. */
void host_lose_worker(struct mount *mount); /* The descriptors stay open. The client has been freed. */

#endif
