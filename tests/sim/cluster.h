/* cluster.h - a whole ensemble and its mounts in one process, under one simulated clock, from one seed.
 *
 * The replicas are the product's runtime (replica/runtime) and the mounts are its client (fs/client). The simulator
 * replaces what lies below them: clocks, the event loop, links and the disk.
 *
 * The parts:
 *   cluster.c   the queue of events, chance, the trace; the run from its beginning to its judgement
 *   process.c   the clocks and the random bytes of each process; wrap.h says how the linker puts them in place
 *   network.c   links between all of them: FIFO, gapless while up; partitions, loss, clogs, late duplicates
 *   server*.c   a replica's machine: its loop, its links and its disk
 *   members.c   an operator who changes which replicas vote
 *   operator.c  scripts that start replicas with any command line and any disk
 *   mount*.c    a client and its link; mount_subscriptions.c asks for parts of the tree and lets go of them
 *   workload.c  what programs ask for: registers, lifetimes and locks; tree.c: renames, links, modes and grants
 *   drafts.c    requests that are sent in parts
 *   files/      programs that use open files, and the rules of writing (files.h)
 *   zk*.c       ZooKeeper's clients, who take a lock and change replicas; tcp.c: their connections
 *   faults.c    what goes wrong, and when; liveness.c: that all is well again once a majority is
 *               faults_combined.c: the faults that only the combined scene has
 *               faults_ambush.c: faults that wait for a replica's critical moments
 *   tables.c    tiny sizes for the product's fixed tables
 *   slow.c      disks and links that stay slow; carrier.c: the real links of those runs
 *   check_*.c   the invariants of the ensemble (check.h); view_*.c: those of a mount's view (view.h)
 *   contract*.c the invariants of each replica's runtime (contract.h)
 * The same seed gives the same run: no address, no real clock, no other chance enters. */
#ifndef PACT_SIM_CLUSTER_H
#define PACT_SIM_CLUSTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/codec.h"
#include "replica/state/state.h"
#include "replica/zab/zab.h"

enum {
    SERVERS_MAX = 7,
    MOUNTS_MAX = 6,
    ENDS_MAX = SERVERS_MAX + MOUNTS_MAX, /* of links: the servers, then the mounts */
    MS = 1000,                           /* in simulated microseconds */
    RUN_MS = 25000,                      /* the usual duration of a run … */
    LIVENESS_RUN_MS = 44000,             /* … and of one with the second phase, which is its second half */
    AMBUSH_RUN_MS = 36000,               /* Ambushes have that phase too, but their sessions are short. */
};

struct cluster;

/* What becomes slow in a run (slow.h). */
enum slow_scene {
    SLOW_NOTHING,
    SLOW_MINORITY,
    SLOW_DISKS,
    SLOW_MEMBER,
    SLOW_MOUNT,
    SLOW_LINKS,
    SLOW_SEQUEL,
    SLOW_STALLS
};

/* The moments of a replica at which a fault may wait for it (faults_ambush.c). */
enum critical_moment {
    AT_PROMISE,
    AT_NEW_LEADER, /* It saves its current epoch, or its vote. */
    AT_TRUNCATION,
    AT_SNAPSHOT, /* The leader has announced one. */
    AT_INSTALLATION,
    AT_TAKEOVER,
    AT_BARRIER,
    AT_PROPOSAL,
    AT_LIST_PROPOSED,
    AT_LIST_RECEIVED,
    AT_EXPIRY,
    MOMENTS
};

struct cluster_options {
    uint64_t seed;
    unsigned servers;       /* 0: 3, 5 or 7, as the seed says */
    bool liveness;          /* with the second phase */
    bool calm;              /* without faults */
    bool members;           /* who votes changes, whatever the seed says */
    bool grants;            /* what most mounts may do changes while they do it */
    bool trace;             /* print what happens */
    bool large_files;       /* one directory has many megabytes, whatever the seed says */
    bool drafts;            /* requests are sent in parts, whatever the seed says */
    bool small_disks;       /* the replicas keep all history, on disks that it soon fills */
    bool tiny_tables;       /* the fixed tables of tables.h have only a few places, and replica 1 lags */
    bool files;             /* programs use open files on the mounts that may write to the root */
    bool regions;           /* the replicas are 160 ms apart, lose 1 % of their packets, and have the default timing */
    bool combined;          /* late links, snapshots, stalls, briefly full disks, crashes and changes of members */
    bool ambushes;          /* faults at each enum critical_moment, short sessions, many syncs and changes of members */
    enum slow_scene slow;   /* It takes the place of all other faults, and decides the duration. */
    bool holder_is_cut_off; /* SLOW_SEQUEL cuts off the replica of the lock's holder, whatever the seed says */
    uint32_t faults;        /* only these (1 << enum fault), in quick succession; 0: as the seed says */
    uint32_t session_ms;    /* the timeout of all mounts' sessions; 0: as the seed says */
    uint32_t snapshot_every; /* entries; 0: as the seed says */
    uint32_t stall_ms;       /* SLOW_STALLS stalls only the leader, each time for so long; 0: as the seed says */
    uint64_t duration_ms;
    /* Takes the place of mounts, clients and faults, and starts the replicas itself. NULL: there is none. */
    void (*script)(struct cluster *cluster);
};

struct cluster_counts {
    uint64_t events, leaders, entries, written, unknown, refused, synced, expiries;
    uint64_t crashes, power_losses, partitions, wipes, snapshots, truncations, sessions, ambushes;
    uint64_t locked, granted, ephemerals, timed_out; /* at once; to waiters; gone with a session; by their TTL */
    uint64_t changes;                                /* of who votes */
    uint64_t moves;                                  /* of ZooKeeper's clients, to another connection */
    uint64_t client_locks, client_expiries;          /* of ZooKeeper's clients: locks taken; sessions lost */
    uint64_t disconnects;                            /* of ZooKeeper's clients */
    uint64_t denied;                                 /* requests of who might only read by then */
    uint64_t postponed;                              /* requests that the leader could not try yet */
    uint64_t drafts, resumed_drafts, cut_drafts;     /* used; of those, under a later leader; ended unused */
    uint64_t steps, reloads, told, holds, let_go;    /* of views: installed; replaced; changes; answered; asked for */
    uint64_t history_drops, full_disks, failed_installs; /* by stores; times out of space; snapshots not stored */
    uint64_t overtaken_readers, full_leaders;      /* mounts that read during an installation; with entries to apply */
    uint64_t programs, commits, counted, restored; /* of open files: ended well; done; steps; descriptors */
};

struct outcome {
    bool failed;
    char checker[24], text[256];
    uint64_t hash;  /* of all that happened */
    uint64_t at_us; /* when it ended */
    struct cluster_counts counts;
};

/* Runs one seed to its end, or to the first violation. */
void cluster_run(const struct cluster_options *options, struct outcome *outcome);

/* For a script: lets so much simulated time pass. */
void cluster_pass(struct cluster *cluster, uint64_t ms);

/* --- for the parts --- */

struct event {
    uint64_t at_us, order;
    void (*run)(struct cluster *cluster, struct event *event);
    bool waits;          /* for its end, which is stalled */
    unsigned end, other; /* whose it is, or ENDS_MAX; who else has to do with it */
    uint64_t life;       /* of that end, or 0: any. The event of an earlier life does not happen */
    uint64_t tag;
    void *load;               /* owned by the event … */
    void (*drop)(void *load); /* … and freed by this */
};

struct event_queue {
    struct event *heap;
    size_t count, room;
    uint64_t order;
};

struct network;
struct server;
struct mount;
struct zk_clients;
struct tree_work;
struct drafts;
struct files;
struct faults;
struct check;

struct cluster {
    struct cluster_options options;
    uint64_t random, now_us, hash;
    struct event_queue queue;
    unsigned server_count, mount_count;
    bool healed; /* The faults are over. */
    /* A script has begun a second history, by a recovery, a restore or another founding. The checks that compare with
     * the one order of entries are off from then on. */
    bool may_fork;
    bool may_repeat_numbers; /* A script logs a session's number twice, which no leader would do. */
    unsigned founders;       /* a bit for the id of each founding member */
    bool large_files, has_drafts;
    uint64_t alone_until_us;  /* Replica 1 founds the ensemble alone, and the others come then; 0: all are founders. */
    bool syncs_in_loop;       /* A fast disk is synced as in an ensemble without ZooKeeper clients. */
    bool had_large_directory; /* The large files of a directory have exceeded LIMIT_LISTED_CONTENT_BYTES. */
    unsigned narrowness;      /* A link to a mount is full after so many times fewer bytes than a real one. */
    size_t intake_bytes;      /* the limits of each replica's intake; 0: the usual ones */
    uint64_t apply_us;        /* Each entry takes so long to apply until the faults end. */
    size_t recent_bytes;      /* the limit of the entries that each replica keeps in memory; 0: the usual one */
    struct zab_timing timing; /* of all replicas */
    uint32_t counter_last;    /* of an epoch; 0: 32 bits */
    uint64_t tree_bytes;      /* With small disks: the size of a snapshot of the largest tree so far. */
    uint64_t ambush_rests_us[MOMENTS]; /* No ambush waits at that moment until then. */
    struct network *network;
    struct carriers *carriers; /* NULL without options.slow */
    struct server *servers[SERVERS_MAX];
    struct mount *mounts[MOUNTS_MAX];
    struct zk_clients *zk;
    struct tcp *connections; /* all that those clients have made (tcp.h) */
    struct tree_work *tree;
    struct drafts *drafts;
    struct files *files; /* NULL without options.files */
    struct faults *faults;
    struct check *check;
    struct arena *arena;   /* of the entry or request in hand */
    struct buffer encoded; /* likewise */
    struct outcome *outcome;
};

uint64_t pick(struct cluster *cluster, uint64_t below);                     /* 0 … below - 1 */
uint64_t pick_between(struct cluster *cluster, uint64_t from, uint64_t to); /* both included */
bool chance(struct cluster *cluster, unsigned per_mille);
uint64_t spread(struct cluster *cluster, uint64_t mean); /* roughly exponential, at most 8 × mean */
/* Picks a pause between two actions of a client. Between regions it is longer, which keeps a long run cheap. */
uint64_t cluster_pause_us(struct cluster *cluster, uint64_t from_ms, uint64_t to_ms);
bool cluster_is_alone(const struct cluster *cluster); /* Only replica 1 exists so far. */

void event_add(struct cluster *cluster, struct event event, uint64_t delay_us);
/* What waits for a stalled end comes at this time instead. */
void event_put_off(struct cluster *cluster, unsigned end, uint64_t until_us);
bool end_stalled(const struct cluster *cluster, unsigned end, uint64_t *until_us);

/* Everything that happens goes into the hash, and with --trace onto standard output. */
void note(struct cluster *cluster, uint64_t what, uint64_t a, uint64_t b);
void trace(struct cluster *cluster, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* An invariant is broken: the first one is what the run gives. */
void violated(struct cluster *cluster, const char *checker, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

uint64_t fingerprint(const void *at, size_t len, uint64_t seed);
static inline uint64_t mix(uint64_t x)
{
    x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
    x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
    return x ^ (x >> 31);
}

#endif
