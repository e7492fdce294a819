/* ghost_exec.h - keeps ghosts and execve(2) out of each other's way.
 *
 * Only the close of a file that was opened for writing raises IN_CLOSE_WRITE. While a ghost has a file open for that,
 * execve of the file fails with ETXTBSY. The kernel checks for writers after the mount has answered the OPEN of execve.
 * So that OPEN waits for a ghost that has claimed the file, and no ghost gets a claim while execve has the file open.
 *
 * A script is open for a moment only, and a ghost waits for that. A binary is open for as long as it runs, and its
 * watchers get IN_MODIFY alone. The functions are thread-safe. */
#ifndef PACT_GHOST_EXEC_H
#define PACT_GHOST_EXEC_H

#include "fs/mount/base/mount.h"

enum { EXEC_SCRIPT_MS = 250 }; /* How long a ghost waits for execve to be done with a script. */

struct execs;

struct execs *execs_new(void);
void execs_free(struct execs *execs);

/* --- for ghosts --- */

/* Returns whether the caller may open the file for writing, and may wait a moment for that. After true the caller calls
 * execs_unclaim, once its close has returned. */
bool execs_claim(struct execs *execs, fuse_ino_t ino);
void execs_unclaim(struct execs *execs, fuse_ino_t ino);

/* --- for the handlers of OPEN and RELEASE --- */

typedef void open_handler(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
/* Calls `open`, at once unless the request comes from execve and a ghost has claimed the file. At most one thread
 * waits, for all such requests, and each request waits for a limited time. */
void execs_open(struct execs *execs, fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, open_handler *open);
void execs_release(struct execs *execs, fuse_ino_t ino, const struct fuse_file_info *fi);

#endif
