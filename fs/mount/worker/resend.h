/* resend.h - the calls that the kernel sends again after a worker was killed (FUSE_NOTIFY_RESEND). request_id.h tells
 * them from new ones. */
#ifndef PACT_RESEND_H
#define PACT_RESEND_H

#include "fs/mount/base/mount.h"

/* Reads the next call to handle, as fuse_custom_io.read. It notes the call's number, keeps INIT for the next worker,
 * and refuses calls from the ghost threads of previous workers. */
ssize_t resume_receive(int fd, void *at, size_t len, void *mount);

/* Prepares a call from the checkpoint, as resume_receive does for a call that the kernel sends again. */
struct fuse_in_header;
void resume_imported(struct mount *mount, const struct fuse_in_header *in);

/* These take over what the previous worker left, before the loop starts. */
void resume_calls(struct mount *mount); /* Call it once the client is ready, before anything is submitted. */
int resume_init(struct mount *mount);   /* replays the first worker's INIT: ERR_OK or IO */
/* Asks the kernel to resend the calls that the previous worker had taken. Call it before this worker takes any. If the
 * file system has been unmounted, that shows soon enough. */
void resume_resend(struct mount *mount);
/* Answers a request with an errno, past libfuse. The request may have ended. */
void refuse_call(int fd, uint64_t unique, int error);

#endif
