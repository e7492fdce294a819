/* plant.h - bugs put into replicas and clients on purpose, to try the simulator. Only sim_planted has them. Those of
 * zab itself stand in replica/zab/plant.h, those of the state machine in replica/state/base/plant.h, and some of views
 * in replica/view/plant_view.h. The ones here need no line in the product: plant.c wraps its functions (wrap.h). */
#ifndef PACT_SIM_PLANT_H
#define PACT_SIM_PLANT_H

#include <stdbool.h>

#ifdef PACT_PLANT

enum sim_bug {
    SIM_NONE,
    SIM_SNAPSHOT_NOT_DURABLE,     /* the leader's snapshot is in memory, and acknowledged, before it is on disk */
    SIM_TRUNCATE_FAILURE_IGNORED, /* the log could not be cut; the replica goes on as if it were */
    SIM_NUMBERS_NOT_IN_SNAPSHOT,  /* a snapshot has the sessions without their newest numbers */
    SIM_NUMBERS_SURVIVE_TERM,     /* a leader's table of numbers lives on into its next term */
    SIM_DUPLICATES_PROPOSED,      /* a number that was proposed is proposed again */
    SIM_GAP_PROPOSED,             /* a number is proposed though the one before it was not */
    SIM_LEASE_BY_WALL_CLOCK,      /* a session's timeout is counted by a clock that jumps */
    SIM_NO_GRACE,                 /* a new leader grants no full timeouts */
    SIM_HEARTBEAT_WITHOUT_QUORUM, /* a replica acknowledges heartbeats by its own word */
    SIM_BARRIER_WITHOUT_QUORUM,   /* a leader answers syncs by its own word */
    SIM_PREDICTED_BEHIND,         /* a leader tries a request on a tree that is older than a follower's */
    SIM_EPOCHS_NOT_DURABLE,       /* epochs are promised, and forgotten with the process */
    SIM_WIPED_VOTER,              /* a replica that lost its disk votes as before */
    SIM_RENEWED_ON_ACK,           /* a mount counts its lease from when an acknowledgement came */
    SIM_LEADER_ACKS_ALONE,        /* a leader acknowledges heartbeats by its own word */
    SIM_HEARTBEAT_NOT_HEARD,      /* heartbeats are acknowledged, and do not count as a sign of life */
    SIM_TTL_UNCHECKED,            /* what was due is deleted, though it has changed since */
    SIM_TTL_TRIED_ONCE,           /* what was not deleted when it was due stays */
    SIM_WAITERS_NOT_IN_SNAPSHOT,  /* a snapshot has only the locks that are held */
    SIM_WAITER_HOLDS,             /* a program in the queue counts on its lock already */
    SIM_ATTACHED_BEHIND,          /* a replica that has not caught up takes a mount that has seen more */
    SIM_CROSSED_LISTING,          /* a view believes a listing that has crossed its unsubscribe */
    SIM_CHANGE_TOLD_TWICE,        /* a view is sent a removal twice */
    SIM_CHANGE_NOT_TOLD,          /* a view is sent the new attributes, but no change for them */
    SIM_SIBLINGS_SHOWN,           /* a directory on the way to a grant is sent with the name of its neighbour */
    SIM_CONTENT_NOT_WITHHELD,     /* a file is sent whole to a user who may not read it */
    SIM_ALWAYS_WHOLE,             /* each change of a file sends all its content */
    SIM_PART_LOST,                /* the second part of a draft arrives as zeros */
    SIM_HEARTBEATS_WAIT,          /* heartbeats wait behind bulk data */
    SIM_NO_LEASE,                 /* a replica serves a ZooKeeper client whose session no leader confirms */
    SIM_NO_STAND_IN,              /* nobody ends a lease while the loop waits for the disk */
    SIM_LAG_NOT_TOLD,             /* a mount does not learn that it is behind */
    SIM_READERS_SURVIVE_SNAPSHOT, /* a mount that came during an installation keeps its view of the old tree */
    SIM_NUMBERS_RESET_WHEN_FULL,  /* a full disk resets the numbers, although durable entries wait to be applied */
};
extern enum sim_bug sim_planted;
#define PLANTED(name) (sim_planted == SIM_##name)

#else

#define PLANTED(name) false

#endif
#endif
