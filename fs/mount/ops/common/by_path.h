/* by_path.h - changes of a znode that the kernel names by its inode: attributes, size, extended attributes, links.
 *
 * A call by path must act on what the path names when the call is made. A call by descriptor must act on its file,
 * wherever that is. The kernel sends the same request for both. So the transaction first checks the name of the last
 * lookup, and the directories and symlinks on the way (path_check.h). That costs no round trip. Only if the path is out
 * of date or the znode is gone does the mount find out which kind of call it was. */
#ifndef PACT_BY_PATH_H
#define PACT_BY_PATH_H

#include "fs/mount/files/route.h"
#include "fs/mount/ops/common/call.h"
#include "fs/mount/ops/common/retry.h"

/* A change, which owns all that its operations point to. */
struct node_change {
    uint64_t id;
    bool certain;    /* The call is known to mean this znode, whatever its path names now. */
    bool is_patient; /* See client_terms. */
    bool gone;       /* Set before `finish` if the call means this znode and the znode was removed. */
    /* The way by which the kernel has come to the znode. `parent` is 0 if there is no name to check. */
    struct trail trail;
    uint64_t parent;
    char name[LIMIT_NAME_BYTES + 1];
    struct request ops[2]; /* They form one transaction. */
    size_t count;
    struct edit edit; /* for an OP_WRITE */
    /* Replies, and must not wait. If the znode is `gone`, the code is ERR_NO_NODE and the change applies to the last
     * state (inode_last.h). With ERR_NO_NODE and without `certain`, nothing was done and the reply must be ESTALE. */
    void (*finish)(fuse_req_t req, const struct node_change *change, int code);
    char room[]; /* Storage for names and values. */
};

/* Returns a change without operations, with `room` bytes behind it. `retry` is what retry_take has returned. The change
 * notes the call's path now, so it may wait before it is submitted. */
struct node_change *by_path_new(fuse_req_t req, uint64_t id, enum retry retry, size_t room);
/* Submits the change and takes it over. `finish` may run before this returns. */
void by_path_submit(fuse_req_t req, struct node_change *change);

#endif
