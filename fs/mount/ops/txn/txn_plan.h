/* txn_plan.h - checks the operations of a transaction as the kernel would check the plain calls.
 *
 * The checks use the view, and the replicas follow the paths again. So for any caller but root, the request begins with
 * *pins*: conditions that each path still leads to the node that was checked, or still leads to none. */
#ifndef PACT_TXN_PLAN_H
#define PACT_TXN_PLAN_H

#include "fs/client/txn/txn.h"
#include "fs/mount/base/mount.h"

struct txn_plan {
    /* The caller sets these. */
    fuse_req_t req;
    struct txn *txn;
    uint64_t directory;

    struct request ops[LIMIT_MULTI_OPS]; /* They borrow from the transaction. */
    size_t lines[LIMIT_MULTI_OPS];
    size_t count, pins;

    uint64_t lacking;   /* A directory whose names the view must get first, or 0. */
    size_t line;        /* The line that was refused. */
    const char *reason; /* Why, or NULL for the text of the code. */
};

/* Fills in the operations. Returns ERR_OK, ERR_BUSY with `lacking`, or the reason for a refusal. */
int txn_plan_make(struct txn_plan *plan);
/* Returns the directory at a path, or 0. It sets `lacking`, also for that directory itself. */
uint64_t txn_plan_find(struct txn_plan *plan, struct bytes path);

#endif
