/* call.h - a kernel request that its handler cannot answer at once.
 *
 * A call has what every wait needs: the request, the function that continues it, and that function's arguments. It
 * waits for the client thread (below), for commits (ops/commit/commit.h), or is parked (park.h). */
#ifndef PACT_CALL_H
#define PACT_CALL_H

#include "fs/mount/base/mount.h"
#include "fs/mount/files/file.h"
#include "fs/mount/processes/owner.h"
#include "proto/codec.h"

struct call;
struct handle;

/* A second request, which call_submit sends if the first has failed and `is_due` agrees. The call owns both buffers. */
struct fallback {
    /* Runs at most once, in the client thread. NULL means that there is no second request. */
    bool (*is_due)(const struct call *call, const struct result *result);
    void *state;           /* What `is_due` needs. */
    struct buffer request; /* It is encoded, because the fields of a request are only borrowed. */
};

/* Why a call waits for commits. */
enum commit_purpose {
    COMMIT_TO_PROCEED, /* The commits only have to come before the call. */
    COMMIT_TO_SYNC,    /* The call reports the fate of its handle's writes, so the program notices a loss. */
    COMMIT_TO_WRITE,   /* Like COMMIT_TO_SYNC, and the call is a WRITE. */
};

struct call {
    struct mount *mount;
    fuse_req_t req;  /* NULL for a call that the mount makes on its own. */
    uint64_t unique; /* The kernel's number for the request, or 0 if the call was made outside a handler. */

    /* Replies or begins the next wait, and must not block. It runs in the thread that ends the wait, which may be the
     * handler's. */
    void (*finish)(struct call *call, const struct result *result);
    void (*again)(struct call *call); /* What `finish` runs after a success, if several handlers share that `finish`. */

    /* These are the arguments of those two functions. */
    fuse_ino_t ino;        /* The inode that the request concerns. */
    struct handle *handle; /* The call has a reference, unless this is NULL. */
    void *copy;            /* Further arguments, whose type the handler knows. They are freed with the call. */
    void *arg;             /* An object that outlives the call. */

    /* These are the terms of call_submit. */
    bool interruptible;   /* A fatal signal or Ctrl-C withdraws the request as long as it is unsent. */
    bool is_patient;      /* See client_terms. A commit is always patient. */
    bool is_commit;       /* The fence has judged its writers, and does not judge the caller of `req`. */
    uint64_t session;     /* Unless this is 0, the request is refused under any other session. */
    uint64_t claim;       /* What the request prepares or takes (claim.h), or 0. */
    struct author author; /* The author of a commit. For other calls, call_submit names the caller of `req`. */
    struct owning owning; /* For a create, the process that owns the new znode. */
    /* Unless it is NULL, this gets the result's znode if the request succeeds after the call has timed out. */
    void (*late)(struct mount *mount, uint64_t id);
    struct fallback fallback;

    uint64_t subscribed; /* The znode that subscribe_submit has asked for, or 0. */

    /* These two belong to ops/commit/commit.h. */
    struct waiter waiter;
    enum commit_purpose purpose;
};

/* Returns a new, interruptible call; never NULL. */
struct call *call_new(fuse_req_t req, void (*finish)(struct call *call, const struct result *result));
/* Returns a new call whose `finish` is call_resume. */
struct call *call_new_resuming(fuse_req_t req, void (*again)(struct call *call));
/* Returns a new call that the mount makes on its own, without a kernel request. */
struct call *call_new_own(struct mount *mount, void (*finish)(struct call *call, const struct result *result));
/* Gives the call an inode, and a copy of `fi` as its `copy`. Returns the call. */
struct call *call_opening(struct call *call, fuse_ino_t ino, const struct fuse_file_info *fi);
/* Sets the call's `copy`, and returns the call. */
struct call *call_with(struct call *call, const void *state, size_t size);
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
