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
    void (*again)(struct call *call); /* hold.h: what goes on */
    bool interruptible;               /* a signal withdraws the request as long as it is unsent */

    /* What finish may need; freed with the call: name, copy, stage. */
    struct handle *handle;
    struct handle *closed; /* a FLUSH: the handle that it is for, counted; another may have what is to be committed */
    struct fuse_file_info fi;
    struct node_stat stat; /* of the znode concerned, as far as it is known beforehand */
    uint64_t parent;
    char *name;
    int finish_value;
    bool retried;             /* the kernel has made this call before, and was told to look its names up anew */
    uint64_t key;             /* by which it is known when it comes again */
    struct owning owning;     /* of a create: the process that the new znode hangs on */
    bool was_unborn, appends; /* of a commit */
    struct stage *stage; /* of a periodic commit: what it carries, to be staged again if it is not known to be done */
    struct data *linked; /* what an open file had when it was asked to get a name: owned */
    struct bytes append; /* if `appends`: borrowed from the kernel's request, or `copy` */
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

/* Never NULL. Interruptible. */
struct call *call_new(fuse_req_t req, void (*finish)(struct call *call, const struct result *result));
/* The same for what the mount does by itself. */
struct call *call_new_own(struct mount *mount, void (*finish)(struct call *call, const struct result *result));
void call_set_name(struct call *call, const char *name);
void call_free(struct call *call); /* one that was not submitted */

/* Each takes the call over; it may be gone on return, and req with it. A fenced caller's request is refused
 * (SESSION_EXPIRED), and one that was looked at before the session was lost never goes under the next. */
void call_submit(struct call *call, const struct request *request);
void call_hold(struct call *call, enum hold_kind kind, uint64_t id); /* finish comes once that is here: client_hold */
void call_sync(struct call *call); /* finish comes when this mount shows all that was committed before */

/* A finish that replies with the code and nothing else. */
void call_reply_code(struct call *call, const struct result *result);

#endif
