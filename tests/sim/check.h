/* check.h - the invariants, looked at as things happen; whatever breaks one ends the run (cluster.h, violated).
 *
 * Of ZooKeeper's TLA+ specification:
 *   Leadership          of each epoch there is at most one established leader
 *   PrefixConsistency   what two replicas have delivered: one is a beginning of the other
 *   Integrity           whatever is delivered was broadcast by a primary
 *   Agreement, TotalOrder  one order of deliveries: that of the reference below
 *   LocalPrimaryOrder   of one primary: delivered in the order it was broadcast, none left out before
 *   GlobalPrimaryOrder  of two primaries: what the earlier one broadcast is delivered first
 *   InitialHistory      a follower that serves has delivered its leader's initial history
 *   PrimaryIntegrity    a primary has delivered what of earlier ones is ever delivered, before it broadcasts
 *                       anything that depends on its state
 * And of the whole:
 *   Epochs              a replica saves an epoch after that epoch's history, and before it serves in that epoch
 *   Durability          what is committed is durable on a majority of those that vote
 *   Digest              equal states at equal zxids; equal results
 *   Acknowledged        no acknowledged write is lost, or has another result than the state machine gave
 *   ExactlyOnce, Fifo   each request at most once, those of a session in their order unless they overtake
 *   Moved               nothing is done that a ZooKeeper client asked over a connection that lost the session
 *   NotDone             what a mount was told is certainly not done is not done
 *   Expiry              a session's close for silence comes after its client has taken it for gone: before its locks
 *                       are granted to others, and its ephemerals vanish
 *   Holders             no two of ZooKeeper's clients believe at one moment that they hold one lock (zk.h)
 *   Exclusion           never two holders in conflict, nor a grant while a program elsewhere counts on one
 *   Queue               first come, first served; each waiter is granted once, as soon as nothing is in its way
 *   LockLost            no lock goes but by its owner or with its session; none outlives its session
 *   Ephemerals          they go with their session, neither later nor earlier
 *   Revoked             nothing is changed for who might only read from an earlier place in the log on; nor is who may
 *                       write refused. A session may always remove what it owns
 *   Ttl                 a znode goes no earlier than its TTL after its last change; and soon, once all is well
 *   Whole               a file that is written in parts has the whole content of one request
 *   Leftover            a draft ends with its session's next request that is not beside it, or with the session
 *   Linearizable        writes and synced reads
 *   Sync                a sync shows what was committed before it began, and waits for nothing that may be lost
 *   Predicted           a leader that logs only a request's result has tried it on all that any replica has shown
 *   Members             a connected mount, idle or not, knows its replica's list of members within a second
 *   Liveness            with a majority well again, every mount's writes succeed
 * Those of a replica's runtime are in contract.h, those of a mount's view in view.h, and those of open files in
 * files/files.h. */
#ifndef PACT_SIM_CHECK_H
#define PACT_SIM_CHECK_H

#include "tests/sim/item.h"

struct check *check_new(struct cluster *cluster);
void check_free(struct check *check);
void check_end(struct cluster *cluster); /* what can be judged only then */

/* --- replicas: check_zab.c --- */

/* It leads an epoch: its history ends at `last`, of which it has delivered up to `delivered`. */
void check_leads(struct cluster *cluster, uint32_t id, uint32_t epoch, uint64_t last, uint64_t delivered);
/* It follows in an epoch, and has delivered so much. */
void check_follows(struct cluster *cluster, uint32_t id, uint32_t epoch, uint64_t delivered);
void check_proposes(struct cluster *cluster, uint32_t id, const struct item *item, uint64_t delivered);
/* The leader of an epoch has tried a request on its tree at the zxid `applied`, and logs only the result. */
void check_predicts(struct cluster *cluster, uint32_t id, uint32_t epoch, uint64_t applied);
/* It is about to apply the item, having applied all up to `after`. */
void check_commits(struct cluster *cluster, uint32_t id, uint64_t after, struct item *item);
void check_applied(struct cluster *cluster, uint32_t id, uint64_t zxid, uint64_t digest, const struct result *result);
void check_loaded(struct cluster *cluster, uint32_t id, const struct state *state);

/* --- programs: check_history.c --- */

enum op_type { DO_PUT, DO_SWAP, DO_GET, DO_MAKE, DO_REMOVE, DO_TOUCH, DO_LOCK, DO_UNLOCK, DO_GRANT, DO_TREE, DO_LARGE };
enum { KEYS = 4 };

struct op {
    uint64_t uid; /* from 1 */
    enum op_type type;
    unsigned mount, key; /* LOCK, UNLOCK: key is the program */
    void *owner;         /* the mount */
    /* PUT, SWAP: written; SWAP: what must be there; GET: what was read; MAKE: expected is the TTL, ms */
    uint64_t value, expected;
    uint64_t hash; /* of the encoded request; GET: 0 */
    uint64_t called_us, returned_us;
    bool returned, definite; /* definite: the outcome is known */
    int code;
    uint64_t zxid;
    uint64_t committed; /* GET: the reference's zxid when it was called */
    /* As the reference has it. */
    unsigned applied;
    uint64_t applied_zxid;
    int applied_code;
    struct op *next; /* of one bucket */
};

uint64_t check_next_uid(const struct cluster *cluster);         /* that the next call gets */
struct op *check_called(struct cluster *cluster, struct op op); /* the checker's until the end */
/* Requests are recognized in the log by their bytes, so one that was made before must not be made again. */
bool check_has_request(struct cluster *cluster, struct bytes encoded);
/* MUST be called once for each: not definite: nothing is known. zxid 0: certainly not done. */
void check_returned(struct cluster *cluster, struct op *op, bool definite, const struct result *result);

/* All has been well since: no lock of before is still held or waited for, and nothing overdue is still there. */
void check_settled(struct cluster *cluster, uint64_t since_us);

uint64_t check_committed(const struct cluster *cluster);        /* zxid of the reference's last entry */
const struct state *check_state(const struct cluster *cluster); /* the reference's state as of then */
const struct item *check_entry(const struct cluster *cluster,
                               size_t index); /* in the order of the log; NULL: none yet */
struct secrets *check_secrets(const struct cluster *cluster);
struct bytes check_membership(const struct cluster *cluster); /* the list of members as of then; empty: the founders */

#endif
