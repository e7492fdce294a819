/* call.h - a kernel request that waits for the client thread. A handler submits it, and `finish` answers it in the
 * client thread once the tree shows the result. */
#ifndef PACT_CALL_H
#define PACT_CALL_H

#include "fs/mount/base/mount.h"
#include "fs/mount/files/file.h"
#include "fs/mount/processes/owner.h"

struct handle;

struct call {
    struct mount *mount;
    fuse_req_t req;  /* NULL for a call that the mount makes on its own. */
    uint64_t unique; /* The kernel's number for the request, or 0 if the call was made outside a handler. */
    /* Replies, and must not wait. It runs in the client thread, or in the handler's if the request is refused at
     * once. */
    void (*finish)(struct call *call, const struct result *result);
    /* Unless it is NULL, this gets the result's znode if the request succeeds after the call has timed out. */
    void (*late)(struct mount *mount, uint64_t id);
    void (*again)(struct call *call); /* Continues the call once what it waited for is there (subscribe.h). */
    uint64_t awaited;                 /* The znode that it waits for, or 0. */
    bool interruptible;               /* A fatal signal or Ctrl-C withdraws the request as long as it is unsent. */
    bool is_patient;                  /* See client_terms. A commit is always patient. */
    bool is_commit;                   /* The fence has judged its writers, and does not judge the caller of `req`. */

    /* The fields below are for `finish`. `name` and `copy` are freed with the call. */
    struct handle *handle; /* The call has a reference, unless this is NULL. */
    struct fuse_file_info fi;
    struct node_stat stat; /* The stat of the affected znode, as far as it is known beforehand. */
    uint64_t parent;
    char *name;
    int finish_value;
    struct owning owning; /* For a create, the process that owns the new znode. */
    void *arg;            /* Borrowed, for `finish`. */
    struct data *linked;  /* An unnamed file's data when the link was requested. The reference is owned. */
    void *copy;
    struct op_lock lock;     /* The lock that F_GETLK tests, or that waits for commits. */
    struct op_unlock unlock; /* The unlock that follows the commits. */
    struct waiter waiter;    /* The commits that the call waits for (ops/commit/commit.h). */
    bool reports_loss;       /* It is a write or an fsync through `handle`, whose failure the program notices. */
    enum pages_fate pages;   /* What a RELEASE has to do about the kernel's pages. */

    uint64_t session;     /* Unless this is 0, the request is refused under any other session. */
    uint64_t claim;       /* What the request prepares or takes (claim.h), or 0. */
    struct author author; /* The author of a commit. For other calls, call_submit names the caller of `req`. */
};

/* Returns a new, interruptible call; never NULL. */
struct call *call_new(fuse_req_t req, void (*finish)(struct call *call, const struct result *result));
/* Returns a new call whose `finish` is call_resume. */
struct call *call_new_resuming(fuse_req_t req, void (*again)(struct call *call));
/* Returns a new call that the mount makes on its own, without a kernel request. */
struct call *call_new_own(struct mount *mount, void (*finish)(struct call *call, const struct result *result));
/* Notes what the call is to open, and returns it. Until there is a handle, its fi.fh is the inode. */
struct call *call_opening(struct call *call, fuse_ino_t ino, const struct fuse_file_info *fi);
/* Gives the call a copy of its handler's state, and returns the call. */
struct call *call_with(struct call *call, const void *state, size_t size);
void call_set_name(struct call *call, const char *name);
void call_finish(struct call *call, const struct result *result); /* Runs `finish` under the call's `unique`. */
void call_drop_handle(struct call *call);                         /* Gives up the reference before call_free does. */
void call_free(struct call *call);                                /* Frees a call that was not submitted. */

/* Each of these takes over the call, which may be freed on return, together with req. A fenced caller's request is
 * refused (SESSION_EXPIRED). A request that was checked before the session was lost is never sent under the next
 * session. */
void call_submit(struct call *call, const struct request *request);
void call_subscribe(struct call *call, enum subscription_kind kind,
                    uint64_t id);  /* finish runs once client_subscribe is done */
void call_sync(struct call *call); /* Runs `finish` once this mount shows all that was committed before. */
/* Works like call_sync, but `finish` gets ERR_NO_QUORUM if there is no leader, even for a call that only reads. */
void call_sync_or_give_up(struct call *call);

/* Serves as a `finish` that runs `again`, or replies with the error. */
void call_resume(struct call *call, const struct result *result);
/* Serves as a `finish` that replies with the result code only. */
void call_reply_code(struct call *call, const struct result *result);

#endif
