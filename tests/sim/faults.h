/* faults.h - what goes wrong in a run, and when; later, for liveness, what is well again and what stays broken.
 *
 * Each seed has its own mixture of faults, and its own pace. At most a minority of the replicas have a disk that lost
 * what it promised: more than that no protocol survives. */
#ifndef PACT_SIM_FAULTS_H
#define PACT_SIM_FAULTS_H

#include "tests/sim/cluster.h"

enum fault {
    KILL,
    POWER,
    POWER_MIDWAY,
    MID_TURN,
    PAUSE,
    ISOLATE,
    SPLIT,
    ONE_WAY,
    CLOG,
    LOSSY,
    ROTATE,
    SLOW_DISK,
    FAILING_DISK,
    FULL_DISK,
    FLIP,
    WIPE,
    CLOCK_JUMP,
    MOUNT_PAUSE,
    MOUNT_CUT,
    MOUNT_END,
    FAULTS,
    DESERTION = FAULTS, /* No seed chooses this one. A run has it only on request. */
};

struct faults *faults_new(struct cluster *cluster); /* also switches the servers on */
void faults_free(struct faults *faults);

/* The mount stops now, having sent a heartbeat, and is cut off. */
void faults_freeze(struct cluster *cluster, unsigned index);

/* The log is about to be cut: the disk may be full just then, which chance alone hardly ever brings about. */
void faults_at_truncation(struct cluster *cluster, struct server *server);

/* Adds late links, briefly full disks and outages of a site, for cluster_options.combined. */
void faults_combine(struct cluster *cluster);

/* A follower is about to accept its leader's epoch. If it needs a snapshot, that answer may be late. */
void faults_at_promise(struct cluster *cluster, unsigned follower, unsigned leader);

/* A leader is about to announce a snapshot. The snapshot comes slowly, or only when another replica leads. */
void faults_at_snapshot(struct cluster *cluster, unsigned leader, unsigned follower);

/* These may strike the running replica, for cluster_options.ambushes. The action is not carried out yet. */
void faults_at_moment(struct server *server, enum critical_moment moment);
void faults_at_action(struct server *server, const struct zab_action *action);
void faults_at_expiry(struct server *leader);      /* The leader has just logged the close of a silent session. */
void faults_delay_mounts(struct cluster *cluster); /* now and then, for about the timeout of their sessions */

/* A session has logged the first part of a large request: the leader or the session's mount may end before the last. */
void faults_at_draft(struct cluster *cluster, uint64_t session);

#endif
