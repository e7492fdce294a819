/* commit.h - from staged writes to transactions.
 *
 * A writer's handle, from open to release:
 *
 *   state     entered by                          shown to the writer   FLUSH, last close   RELEASE
 *   clean     open                                the tree              -                   -
 *   owing     CREATE, O_TRUNC                     own (empty) view      closing             commit
 *   staged    write(2), ftruncate                 own view              commit, reply after commit
 *             after a second committed, too (writeback.h)
 *   in flight fsync, FLUSH: until it is answered  what is committed     -                   -
 *   closing   the opener's last close             own view              -                   commit: others wait ≤ 5 ms
 *   discarded the opener dies by a signal         the tree              -                   nothing; unborn: removed
 *
 * A killed writer's handle is not discarded if that would protect no whole version: see release.c.
 *
 * A removed file has no transactions: its staged writes become the local content that its handles share. */
#ifndef PACT_COMMIT_H
#define PACT_COMMIT_H

#include "fs/mount/files/handle.h"

/* Commits one write(2) on an O_APPEND handle, with what was staged before it, as one transaction, and then replies.
 * Takes over the handle's lock and reference. */
void commit_append(struct handle *handle, fuse_req_t req, const void *at, size_t len);

/* Commits one write(2) on an O_SYNC or O_DSYNC handle, with what was staged before it, and then replies. Takes over the
 * handle's lock and reference. */
void commit_synced(struct handle *handle, fuse_req_t req, const void *at, size_t len, uint64_t offset);

/* Publishes an unborn file with what has been written so far. Then replies ESTALE, so that the kernel sends the call
 * again. Takes over the handle's lock and reference. */
void commit_publish(struct handle *handle, fuse_req_t req);

/* Makes everything staged for an open, unnamed file its current content. */
void commit_unnamed(struct mount *mount, fuse_ino_t ino);

/* Commits what was written, then unlocks, then replies, so that others see the data before the unlock. Takes over the
 * handle's lock and reference. */
void commit_then_unlock(struct handle *handle, fuse_req_t req, const struct op_unlock *op);

/* Checks the path of a handle that has an origin (origin.h) before a lock is taken through it, because the handle may
 * move to another file. Then it calls `again` with a call that has `req` and `lock`, or replies with the error. Takes
 * over the handle's lock and reference. */
void commit_confirm(struct handle *handle, fuse_req_t req, const struct op_lock *lock,
                    void (*again)(struct call *call));

/* With commit=0, commits what is staged through `fh`; otherwise it commits nothing. Then it calls `then`, which finds
 * the result's code in call->finish_value. Takes over the call. */
void commit_through(struct call *call, uint64_t fh, void (*then)(struct call *call));

/* --- for release.c --- */

/* Commits what a handle owes, if anything, then runs the call's `finish`, which must begin with commit_end. Takes over
 * the handle's lock and reference, and the call. */
void commit_begin(struct handle *handle, struct call *call);
/* Brings the handle up to date; returns the result's code, or ERR_OK where nothing is lost. */
int commit_end(struct call *call, const struct result *result);
/* Recovers the commit that the current call had in flight when the previous worker was killed, so the staged data may
 * not be lost. Returns true if it was committed. The caller holds the handle's lock. */
bool commit_resumed(struct handle *handle);

/* --- for files that stay open --- */

/* Returns whether commit_timed may be called for the locked handle. */
bool commit_is_possible(const struct handle *handle);
/* Commits the handle's staged writes without a call from the writer. Without a majority the data stays staged. Takes
 * over the handle's lock and reference. */
void commit_timed(struct handle *handle);
/* Commits the handle's writes if they are due and can be sent now. Takes over a reference to the handle. */
void commit_due(struct handle *handle);

/* The handlers of the kernel's requests, as ops.h describes them. */
void op_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);
void op_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);

#endif
