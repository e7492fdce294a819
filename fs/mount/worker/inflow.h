/* inflow.h - knows which of the kernel's requests have no answer yet, and can stop the reading of further ones.
 *
 * At a reload, the unanswered requests go into the checkpoint. The kernel takes an answer from any process that has
 * the descriptor, so a reload needs no kernel that can send calls again. The functions are thread-safe. */
#ifndef PACT_INFLOW_H
#define PACT_INFLOW_H

#include <linux/fuse.h>
#include <signal.h>

#include "fs/mount/base/checkpoint.h"
#include "fs/mount/base/mount.h"

/* This signal interrupts a read of the device. The process needs a handler for it. */
#define INFLOW_WAKE_SIGNAL SIGUSR2

struct inflow;

struct inflow *inflow_new(const struct mount *mount);
void inflow_free(struct inflow *inflow);

/* --- a thread of the loop calls these in turn --- */

void inflow_handled(struct inflow *inflow);
/* Returns when the thread may read the device, or at the signal once mount->has_ended. */
void inflow_await(struct inflow *inflow);
/* Borrows the request until inflow_handled. It is NULL if the read has failed. */
void inflow_received(struct inflow *inflow, const struct fuse_in_header *request);
/* Tells that libfuse passes that request to a handler as `req`. libfuse answers all other requests at once. */
void inflow_admit(struct inflow *inflow, fuse_req_t req);

/* --- any thread calls these before and after it writes an answer --- */

/* Sets *unique to the kernel's number of the request. */
struct kernel_request *inflow_answering(struct inflow *inflow, fuse_req_t req, uint64_t *unique);
void inflow_answered(struct inflow *inflow, struct kernel_request *request); /* Frees the request. */

/* --- a reload --- */

/* Leaves further requests in the kernel. Returns whether all threads have stopped; call it again until they have. Only
 * one thread at a time may call these two. */
bool inflow_hold(struct inflow *inflow);
void inflow_resume(struct inflow *inflow);

struct unanswered {
    size_t count;
    bool are_exportable;
    pid_t thread; /* The caller of the oldest request that is no wait for a lock, or 0. */
};
struct unanswered inflow_unanswered(struct inflow *inflow);

void inflow_export(struct inflow *inflow, struct checkpoint *checkpoint);
void inflow_import(struct inflow *inflow, struct checkpoint *checkpoint);
/* Copies the next imported request to `at`, and returns its length. Returns 0 if there is none. */
size_t inflow_take_imported(struct inflow *inflow, void *at, size_t cap);

#endif
