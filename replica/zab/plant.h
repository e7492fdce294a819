/* plant.h - bugs that can be planted to try the simulator: each once a bug of some Zab. Off, and no code at all, but
 * with -DPACT_PLANT. Beside each line that avoids one stands its name in ZAB_BUG(). */
#ifndef PACT_ZAB_PLANT_H
#define PACT_ZAB_PLANT_H

#ifdef PACT_PLANT

enum zab_bug {
    BUG_NONE,
    BUG_ACK_BEFORE_FSYNC,      /* an ACK of what is not durable */
    BUG_EPOCH_BEFORE_HISTORY,  /* the current epoch is durable before the history it stands for */
    BUG_NEW_LEADER_EARLY,      /* NEW_LEADER is acknowledged on receipt */
    BUG_HISTORY_KEPT,          /* a follower keeps its history through an election it lost: no TRUNC */
    BUG_OVER_TRUNCATION,       /* one entry too many is cut */
    BUG_UNDER_TRUNCATION,      /* one entry too few */
    BUG_DUPLICATE_REFUSED,     /* a proposal that is there already ends the replica */
    BUG_OLD_COMMIT,            /* UP_TO_DATE carries the commit point from before the synchronisation */
    BUG_OLD_QUEUE,             /* acknowledgements of the old term survive stepping down */
    BUG_ROLLOVER,              /* the counter begins anew within its epoch */
    BUG_LONELY_EPOCH,          /* NEW_EPOCH before a quorum has said which epochs it accepted */
    BUG_MINORITY,              /* commit by one less than a quorum */
    BUG_NON_VOTER,             /* a non-voter counts */
    BUG_OLD_ENTRY,             /* entries of an older term's leader are accepted */
    BUG_LONELY_BARRIER,        /* a barrier is answered without a round to the quorum */
    BUG_NEW_LIST_ALONE,        /* an entry that changes who votes is committed by the new list's majority alone */
    BUG_SECOND_CHANGE,         /* a second change of who votes is proposed before the first is committed */
    BUG_EARLY_BEFORE_FSYNC,    /* an early COMMIT names what is not durable at the leader */
    BUG_EARLY_WITHOUT_VOTE,    /* an observer, or a replica that lost its disk, gets an early COMMIT */
    BUG_EARLY_IN_MINORITY,     /* a follower gets an early COMMIT although it is no quorum with the leader */
    BUG_EARLY_IN_CHANGE,       /* an early COMMIT is sent while the list of voters changes */
    BUG_BARRIER_AT_COMMIT,     /* a barrier leaves out what only a follower knows to be committed */
    BUG_ASKER_IN_MINORITY,     /* A follower confirms its own question although it is no quorum with the leader. */
    BUG_SLOW_LEADER_STAYS,     /* a leader with a slow disk or slow links does not resign */
    BUG_NO_TIME_FOR_DISKS,     /* a replica that waits for its disk sends no beacons */
    BUG_REMEMBERED_STALL,      /* the last sync lengthens the timeouts */
    BUG_ONLY_WHOLE_ENTRIES,    /* a piece of an entry is no progress */
    BUG_WAITS_FOR_OWN_DISK,    /* a replica applies nothing while its own disk stalls */
    BUG_EARLY_IN_STALL,        /* a follower whose disk stalls applies what an early COMMIT names */
    BUG_ANY_SNAPSHOT,          /* a replica installs the snapshot of a peer that it does not follow */
    BUG_SNAPSHOT_SETTLES_LIST, /* a snapshot makes the list in the replaced log count as committed */
    BUG_COUNT,
};
extern enum zab_bug zab_planted;
#define ZAB_BUG(name) (zab_planted == BUG_##name)
#define ZAB_HAS_BUG   (zab_planted != BUG_NONE)

#else

#define ZAB_BUG(name) 0
#define ZAB_HAS_BUG   0

#endif
#endif
