/* commit.h - carries out the outputs of the state machine of open files (buffer/written.h): it submits the commits,
 * and lets the calls go on that have waited for them. */
#ifndef PACT_COMMIT_H
#define PACT_COMMIT_H

#include "fs/mount/files/handle.h"
#include "fs/mount/ops/common/call.h"

/* Takes all outputs. The caller holds no lock of a handle or of the files. */
void commits_run(struct mount *mount);
/* Tells the mount's session, or 0 when it is lost. */
void commits_session(struct mount *mount, uint64_t session);

/* Ends the inputs that were given call->waiter, and unlocks the files. The call's `finish` runs with the waiter's code,
 * now or in the thread that ends the last commit. Takes over the call. */
void commits_await(struct call *call);
/* Works like commits_await for a call of call_new_resuming whose `again` must not run in the client thread. The call
 * goes on as a parked call does (park.h). */
void commits_park(struct call *call);
/* Returns the code with which a call by path fails if its commits have. The kernel would repeat the call after ESTALE,
 * and the repetition would find nothing to wait for. */
int commits_code_for_path(int code);

/* Commits what was written through the handle, and then replies to a write of `len` bytes. Takes over the handle's lock
 * and reference. */
void commit_write(struct handle *handle, fuse_req_t req, size_t len);
/* With commit=0, commits what was written through `fh`; otherwise it commits nothing. Then it runs the call's `finish`.
 * Takes over the call. */
void commit_through(struct call *call, uint64_t fh);
/* Commits one write(2) on an O_APPEND handle as one transaction, and then replies. Takes over the handle's lock and
 * reference. */
void commit_append(struct handle *handle, fuse_req_t req, struct bytes bytes);
/* Recovers the commit that the current call had in flight when the previous worker was killed, so that the buffered
 * data may not be lost. Returns true if it was committed. The caller holds the handle's lock. */
bool commit_resumed(struct handle *handle);

/* The handlers of the kernel's requests, as ops.h describes them. */
void op_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);
void op_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);

#endif
