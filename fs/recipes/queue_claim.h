/* queue_claim.h - a worker's claim on one item at a time.
 *
 * A claim whose mkdir has timed out may exist all the same, and would then block its item while the worker lives. The
 * tree names only the session of a claim, which the workers of one mount share. So each worker also marks its claim by
 * a record lock on the directory of the claims. The kernel keeps such a lock to itself. */
#ifndef PACT_RECIPES_QUEUE_CLAIM_H
#define PACT_RECIPES_QUEUE_CLAIM_H

/* The descriptors are -1 while the worker is idle, so that a lost session does not fence an idle worker. */
struct claimant {
    const char *claims;
    int shared_lock; /* All workers take this lock, because that lifts the fence of an earlier worker in the same loop.
                      */
    int marks;
};

/* These two wait through outages, and return 0 or an errno. EEXIST means that another worker has the item. */
int claimant_take(struct claimant *claimant, const char *name);
int claimant_release(const struct claimant *claimant, const char *name);
/* Makes the worker idle until its next claim. */
void claimant_close(struct claimant *claimant);

#endif
