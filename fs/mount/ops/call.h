/* call.h - a request of the kernel that waits for the client thread: submitted by a handler, answered by `finish` in
 * the client thread once the tree shows the result. */
#ifndef PACT_CALL_H
#define PACT_CALL_H

#include "fs/mount/files/file.h"
#include "fs/mount/files/stage.h"
#include "fs/mount/processes/owner.h"
#include "fs/mount/view/mount.h"

struct handle;

struct call {
    struct mount *mount;
    fuse_req_t req;  /* NULL: the mount's own, nobody waits for it */
    uint64_t unique; /* the kernel's number; 0: made outside of a handler */
    /* Replies. In the client thread, or in the handler's if the request is refused at once. Must not wait. */
    void (*finish)(struct call *call, const struct result *result);
    void (*again)(struct call *call); /* continues the call after a hold (hold.h) */
    bool interruptible;               /* a signal withdraws the request as long as it is unsent */

    /* What finish may need; freed with the call: name, copy, stage. */
    struct handle *handle;
    struct handle *closed; /* of a FLUSH: its handle, counted; another handle may hold the data to commit */
    struct fuse_file_info fi;
    struct node_stat stat; /* of the znode concerned, as far as it is known beforehand */
    uint64_t parent;
    char *name;
    int finish_value;
    bool retried;             /* the kernel repeats the call (retry.h) */
    struct owning owning;     /* of a create: the process that owns the new znode */
    bool was_unborn, appends; /* of a commit */
    bool closes;              /* of a commit: the writer has closed the file */
    bool probes;              /* of a commit: it takes nothing that is staged, and only checks the path of the open */
    void *arg;                /* for `finish`; borrowed */
    struct stage *stage;      /* of a periodic commit: its data, staged again unless the commit is known to be done */
    struct data *linked;      /* owned: an unnamed file's data when the link was requested */
    struct bytes append;      /* if `appends`: borrowed from the kernel's request, or `copy` */
    void *copy;
    struct call *next;       /* the next that waits */
    struct turn turn;        /* of a RELEASE */
    bool answered;           /* finish has been called */
    struct op_lock lock;     /* F_GETLK */
    struct op_unlock unlock; /* to be done after a commit */

    uint64_t submitted_ns; /* clock.h; 0: it is no change */

    _Atomic int refs;
    _Atomic bool interrupted;
    _Atomic uint64_t ticket;
};

/* Returns a new, interruptible call; never NULL. */
struct call *call_new(fuse_req_t req, void (*finish)(struct call *call, const struct result *result));
/* Returns a new call that the mount makes on its own, without a kernel request. */
struct call *call_new_own(struct mount *mount, void (*finish)(struct call *call, const struct result *result));
/* Notes what the call is to open, and returns it. Until there is a handle, its fi.fh is the inode. */
struct call *call_opening(struct call *call, fuse_ino_t ino, const struct fuse_file_info *fi);
void call_set_name(struct call *call, const char *name);
void call_free(struct call *call); /* one that was not submitted */

/* Each of these takes over the call, which may be freed on return, together with req. A fenced caller's request is
 * refused (SESSION_EXPIRED). A request that was checked before the session was lost is never sent under the next
 * session. */
void call_submit(struct call *call, const struct request *request);
void call_hold(struct call *call, enum hold_kind kind, uint64_t id); /* finish runs once client_hold is done */
void call_sync(struct call *call); /* finish comes when this mount shows all that was committed before */

/* Serves as a `finish` that replies with the result code only. */
void call_reply_code(struct call *call, const struct result *result);

#endif
